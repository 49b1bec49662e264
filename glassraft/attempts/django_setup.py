"""The set-up of Django in a process that imports task modules: a command, or one of a worker's job processes.

Django must be set up before a model is imported. A task module may do that itself, after loading a .env file or
calling `settings.configure()` for example, so it is imported first and Django is set up only if the module did not.
Nothing here imports Django unless the application uses it.
"""

import os
import pickle
import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from importlib import import_module
from importlib.util import find_spec
from types import ModuleType
from typing import Any, Final

from glassraft.errors import BadArgument

SETTINGS_ENV_VAR: Final = "DJANGO_SETTINGS_MODULE"


def is_django_set_up() -> bool:
    """Return True if this process has set up Django."""
    return bool(getattr(getattr(sys.modules.get("django.apps"), "apps", None), "ready", False))


def set_up_django_if_configured() -> None:
    """Set up Django if it has settings and is not set up yet, for tasks that import their models when they run."""
    if is_django_set_up() or not _has_settings():
        return
    # If the tasks have not imported Django, the variable may be meant for another program.
    if "django.conf" in sys.modules or find_spec(os.environ[SETTINGS_ENV_VAR].partition(".")[0]):
        import_module("django").setup()


def import_with_django(import_one: Callable[[str], ModuleType], name: str) -> ModuleType:
    """Import a task module with `import_one`. If the module needs Django, set Django up and import it again.

    Raises:
        BadArgument: The module needs Django, whose settings are not specified or cannot be found.
    """
    try:
        return import_one(name)
    except Exception as error:
        settings_module = os.environ.get(SETTINGS_ENV_VAR, "")
        if isinstance(error, ModuleNotFoundError) and f"{settings_module}.".startswith(f"{error.name}."):
            raise BadArgument(
                f"{error}, and {SETTINGS_ENV_VAR} is {settings_module}: correct it, or run the command in the "
                "directory of manage.py"
            ) from error
        if not _is_caused_by_missing_setup(error):
            raise
        if not _has_settings():
            raise BadArgument(
                f"the module uses Django, which has no settings: set {SETTINGS_ENV_VAR}, as in "
                f"{SETTINGS_ENV_VAR}=mysite.settings, or call settings.configure() and django.setup() first"
            ) from error
    import_module("django").setup()
    return import_one(name)


@dataclass(frozen=True, slots=True)
class DjangoSetup:
    """The information with which another process sets up Django with the same settings as this one."""

    settings_module: str | None
    """The name of the settings module, or None if the settings were passed to `settings.configure()`."""
    pickled_settings: Mapping[str, bytes | None] = field(default_factory=dict, repr=False)
    """The settings that were passed to `settings.configure()`, with None for a value that cannot be pickled."""

    @classmethod
    def of_this_process(cls) -> "DjangoSetup":
        """Describe the settings of this process, which has set up Django."""
        settings = _settings()
        if settings.SETTINGS_MODULE:
            return cls(settings.SETTINGS_MODULE)
        return cls(None, {name: _try_pickle(getattr(settings, name)) for name in _overridden_setting_names()})

    def set_up_and_import(self, modules: Sequence[str]) -> None:
        """Set up Django in another process, and import the task modules."""
        if self.settings_module:
            os.environ.setdefault(SETTINGS_ENV_VAR, self.settings_module)
            self._set_up()
        for module in modules:
            # A module may call `settings.configure()`, which fails if the settings have been copied already.
            try:
                import_module(module)
            except Exception as error:
                if not _is_caused_by_missing_setup(error):
                    raise
                self._set_up()
                import_module(module)
        self._set_up()

    def find_mismatch(self) -> str:
        """Describe a setting that could not be copied and that this process has not set itself, or return ""."""
        for name, data in self.pickled_settings.items():
            if data is None and name not in _overridden_setting_names():
                return (
                    f"jobs would run without the Django setting {name}, which cannot be pickled for their processes: "
                    "use a settings module, or call settings.configure() in a task module"
                )
        return ""

    def _set_up(self) -> None:
        if not self.settings_module and not _settings().configured:
            _settings().configure(**{name: pickle.loads(data) for name, data in self.pickled_settings.items() if data})
        if not is_django_set_up():
            import_module("django").setup()


def _settings() -> Any:
    return import_module("django.conf").settings


def _has_settings() -> bool:
    if "django.conf" in sys.modules and _settings().configured:
        return True
    return bool(os.environ.get(SETTINGS_ENV_VAR)) and find_spec("django") is not None


def _is_caused_by_missing_setup(error: Exception) -> bool:
    """Return True if Django raised `error` because nothing has begun to set it up."""
    exceptions = sys.modules.get("django.core.exceptions")
    apps = getattr(sys.modules.get("django.apps"), "apps", None)
    if exceptions is None or getattr(apps, "loading", False):
        return False
    lacks_settings = isinstance(error, exceptions.ImproperlyConfigured) and not _has_settings()
    return lacks_settings or isinstance(error, exceptions.AppRegistryNotReady)


def _overridden_setting_names() -> list[str]:
    settings, defaults = _settings(), vars(import_module("django.conf.global_settings"))
    names = [name for name in dir(settings) if name.isupper() and name != "SETTINGS_MODULE"]
    return [name for name in names if name not in defaults or settings.is_overridden(name)]


def _try_pickle(value: object) -> bytes | None:
    try:
        return pickle.dumps(value)
    except Exception:  # Custom pickling code can raise any exception.
        return None
