"""Decides when a card reads amounts by `number(x)`: hex texts, decimal texts, and numbers beyond 2^53."""

import re
from collections.abc import Callable
from copy import copy

import numpy as np
import pandas as pd

from .._errors import PqError
from .conversion import Conversion
from .export import TREE_LIBRARIES
from .features import Array, Field
from .files import sample_rows
from .lookups import MAX_NUMBER_KEYS

AMOUNT = re.compile(r"0x[0-9a-f]{1,64}|-?[0-9]{1,78}(\.[0-9]+)?", re.I)
# With a larger `Field.novelty`, a table abstains on most records.
USELESS_NOVELTY = 0.5


def with_amounts(
    convert: Callable[[list[Field]], Conversion], fields: list[Field], scores: Array, has_each: bool
) -> Conversion:
    """Validators of 0.6.0 know neither `number` nor `each`, so a card that works without both stays as it is."""
    marked = [_marked(field) for field in fields]
    names = {field.name for field in marked if field.amounts}
    if not has_each:
        try:
            found = convert(fields)
            if not names or _works(found, names, scores):
                return found
        except PqError as error:
            if not names or error.code != "MODEL_COLUMN":
                raise
    texts = {field.name for field in marked if field.amounts and field.is_text}
    return convert([field for field in marked if not (field.was_text and field.name in texts)])


def _works(found: Conversion, names: set[str], scores: Array) -> bool:
    suspects = [feature for feature in found.read if feature.field.name in names]
    if not suspects:
        return True
    rows = sample_rows([feature.field for feature in found.read], scores, found.library in TREE_LIBRARIES)
    return not any(
        each.field.too_large[rows].any() or (each.table and each.field.is_text and each.field.novelty > USELESS_NOVELTY)
        for each in suspects
    )


def _marked(field: Field) -> Field:
    if not (all(map(AMOUNT.fullmatch, field.keys)) if field.is_text else field.too_large.any()):
        return field
    numbers = [float.fromhex(key) if "x" in str(key).lower() else float(key) for key in field.keys]
    if field.is_text and len(numbers) <= MAX_NUMBER_KEYS and len(set(np.diff(sorted(numbers)))) < 2:
        # 0x0, 0x1 and 0x2 may be categories, whose codes say nothing about 0x7e.
        return field
    marked = copy(field)
    marked.amounts = Field(field.name, pd.Series(np.append(numbers, np.nan)[field.places]))
    marked.amounts.path = f"number({field.path})"
    return marked
