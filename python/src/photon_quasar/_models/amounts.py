"""Decides when a card reads amounts by `number(x)`: hex texts, decimal texts, and numbers beyond 2^53."""

import re
from copy import copy

import numpy as np
import pandas as pd

from .features import Field
from .lookups import MAX_NUMBER_KEYS

AMOUNT = re.compile(r"0x[0-9a-f]{1,64}|-?[0-9]{1,78}(\.[0-9]+)?", re.I)


def with_amounts(fields: list[Field]) -> list[Field]:
    """Lets each field that holds amounts be read by `number(x)` too."""
    marked = [_marked(field) for field in fields]
    texts = {field.name for field in marked if field.amounts and field.is_text}
    return [field for field in marked if not (field.was_text and field.name in texts)]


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
