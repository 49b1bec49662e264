"""A test of the views of examples/django_shop, with SQLite and a test's queue."""

from pathlib import Path

import pytest

from tests.support.missing_packages import require_packages
from tests.support.scripts import ROOT, run_script

SCRIPT = """
import os, sys
sys.path.insert(0, {project!r})
sys.dont_write_bytecode = True
os.environ["DJANGO_SETTINGS_MODULE"] = "mysite.settings"

import django
from mysite import settings
settings.DATABASES = dict(default=dict(ENGINE="django.db.backends.sqlite3", NAME=":memory:"))
django.setup()

from django.core.management import call_command
from django.test import Client
from django.test.runner import DiscoverRunner
DiscoverRunner().setup_test_environment()
call_command("migrate", verbosity=0)

ada, bob = Client(), Client()
order = ada.post("/orders/", dict(cents=1000)).json()["order"]
own_order = bob.post("/orders/", dict(cents=500)).json()["order"]
print(ada.get(f"/orders/{{order}}/").status_code, bob.get(f"/orders/{{order}}/").status_code)
bob.cookies[f"order-{{order}}"] = bob.cookies[f"order-{{own_order}}"].value
print(bob.get(f"/orders/{{order}}/").status_code)
"""


@pytest.mark.lengthy
def test_order_is_shown_only_to_the_visitor_who_placed_it(tmp_path: Path) -> None:
    require_packages("django")
    output, _ = run_script(SCRIPT.format(project=str(ROOT / "examples" / "django_shop")), tmp_path)
    assert output.split() == ["200", "404", "404"]
