"""Python's side of photon-quasar, a network of validators whose models judge records."""

from ._errors import PqError
from ._models.save import save_model

__all__ = ["PqError", "save_model"]
