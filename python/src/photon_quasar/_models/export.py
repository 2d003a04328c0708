"""A model in the form of its file."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from .features import Array

# A validator reads the files of these libraries as they are.
TREE_LIBRARIES = ("lightgbm", "xgboost")


@dataclass(frozen=True)
class Export:
    content: bytes
    # Entries for the card.
    entries: dict[str, Any]
    # Gives the file's probability of class 1 for these columns.
    score: Callable[[list[Array]], Array]
    # The places of the columns that a validator reads.
    used: set[int]
    warning: str | None = None
    # True for trees that were trained on categories.
    has_categories: bool = False


def library_of(model: Any) -> str:
    """Also knows a user's subclass."""
    packages = [base.__module__.partition(".")[0] for base in type(model).__mro__]
    return next((name for name in ("lightgbm", "xgboost", "catboost", "sklearn") if name in packages), "")
