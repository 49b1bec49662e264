"""A script that reads a JSON list of dotted paths, and prints those that do not exist.

It needs a process of its own, because the dashboard for Django can be imported only after Django has been set up.
"""

import inspect
import json
import re
import sys
from pkgutil import resolve_name

import django
from django.conf import settings


def exists(path):
    try:
        resolve_name(path)
    except AttributeError:
        owner_path, _, name = path.rpartition(".")
        owner = resolve_name(owner_path)
        return inspect.isclass(owner) and any(has_instance_attribute(each, name) for each in owner.__mro__)
    return True


def has_instance_attribute(cls, name):
    if name in inspect.get_annotations(cls):
        return True
    return cls.__module__.startswith("glassraft") and bool(re.search(rf"self\.{name}\b.* = ", inspect.getsource(cls)))


if __name__ == "__main__":
    settings.configure(INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes"])
    django.setup()
    for path in json.load(sys.stdin):
        if not exists(path):
            print(path)
