"""Python's side of photon-quasar, a network of validators whose models judge records."""

from typing import TYPE_CHECKING

from ._answers import Answer, Verifier
from ._client import Connection, connect
from ._errors import PqError

__all__ = ["Answer", "Connection", "PqError", "Verifier", "connect", "save_model"]

if TYPE_CHECKING:
    from ._models.save import save_model
else:
    # Only save_model needs pandas, which is slow to load.
    def __getattr__(name):
        if name != "save_model":
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        from ._models.save import save_model

        return save_model
