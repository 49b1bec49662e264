"""The work that follows an order. A job can run more than once, so each task is idempotent."""

from django.tasks import task

from shop.models import Invoice, Order

TAX_PERCENT = 20


@task(priority=10)
def write_invoice(order_id):
    """Write the order's invoice unless it exists, and return the total in cents."""
    order = Order.objects.get(pk=order_id)
    total_cents = order.cents * (100 + TAX_PERCENT) // 100
    invoice, _ = Invoice.objects.get_or_create(order=order, defaults={"total_cents": total_cents})
    return invoice.total_cents


@task
async def confirm_order(order_id):
    """Mark the order as confirmed."""
    await Order.objects.filter(pk=order_id).aupdate(is_confirmed=True)
