"""Python's side of photon-quasar, a network of validators whose models judge records."""

from importlib import import_module
from typing import TYPE_CHECKING

from ._answers import Answer, Cause, LimitState, Verifier
from ._client import Connection, connect
from ._errors import PqError
from ._period import Period

__all__ = [
    "Answer",
    "Cause",
    "Connection",
    "LimitState",
    "Period",
    "PqError",
    "Verifier",
    "connect",
    "save_card",
    "save_model",
    "save_served_model",
]

if TYPE_CHECKING:
    from ._models.card import save_card
    from ._models.save import save_model
    from ._models.served import save_served_model
else:
    _MODULES = {"save_card": "card", "save_model": "save", "save_served_model": "served"}

    # Only these functions need pandas, which is slow to load.
    def __getattr__(name):
        if name not in _MODULES:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return getattr(import_module(f"._models.{_MODULES[name]}", __name__), name)
