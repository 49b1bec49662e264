from django.db import transaction
from django.forms import modelform_factory
from django.http import Http404, JsonResponse
from django.shortcuts import get_object_or_404
from django.views.decorators.http import require_POST

from glassraft.django import submit_on_commit
from shop.models import Invoice, Order
from shop.tasks import confirm_order, write_invoice

OrderForm = modelform_factory(Order, fields=["cents"])


@require_POST
@transaction.atomic
def place_order(request):
    """Store an order, and submit its jobs once a worker can see it."""
    form = OrderForm(request.POST)
    if not form.is_valid():
        return JsonResponse(form.errors, status=400)
    order = form.save()
    submit_on_commit(write_invoice, order.pk)
    submit_on_commit(confirm_order, order.pk)
    response = JsonResponse({"order": order.pk}, status=201)
    response.set_signed_cookie(f"order-{order.pk}", "mine", path=f"{request.path}{order.pk}/", httponly=True)
    return response


def show_order(request, order_id):
    """Show an order only to the visitor who placed it, because anyone can guess its ID."""
    if not request.get_signed_cookie(f"order-{order_id}", default=None):
        raise Http404
    order = get_object_or_404(Order, pk=order_id)
    invoice = Invoice.objects.filter(order=order).first()
    return JsonResponse({"confirmed": order.is_confirmed, "total_cents": invoice and invoice.total_cents})
