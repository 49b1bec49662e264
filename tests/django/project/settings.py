"""The settings of the project that the Django tests run in separate processes."""

import json
import os

SECRET_KEY = "only for tests"
USE_TZ = True
ROOT_URLCONF = "urls"
INSTALLED_APPS = [
    "django.contrib.auth",
    "django.contrib.contenttypes",
    "django.contrib.sessions",
    "glassraft.django",
    "shop",
]
MIDDLEWARE = [
    "django.contrib.sessions.middleware.SessionMiddleware",
    "django.middleware.csrf.CsrfViewMiddleware",
    "django.contrib.auth.middleware.AuthenticationMiddleware",
]
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
DATABASES = {
    "default": json.loads(
        os.environ.get("SHOP_DATABASE", '{"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}')
    ),
    "archive": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"},
}
TASKS = {
    "default": {
        "BACKEND": "glassraft.django.Backend",
        "QUEUES": ["default", "mail, urgent"],
        "OPTIONS": {
            "CLUSTER": os.environ.get("SHOP_CLUSTER", "not-for-tests/config.json"),
            **json.loads(os.environ.get("SHOP_OPTIONS", "{}")),
            "JOB_OPTIONS": {"backoff": {"delays": [0]}},
            "JOB_OPTIONS_BY_TASK": {"shop.tasks.fail_by_name": {"max_attempts": 2, "tags": ["settings"]}},
            "TASK_MODULES": ["shop.reports"],
        },
    },
    "other": {"BACKEND": "django.tasks.backends.dummy.DummyBackend"},
}
