"""Finds the fields whose lists fill whole inputs of a model, such as a customer's history."""

import json
from dataclasses import dataclass
from typing import Any

import numpy as np
import pandas as pd

from .arguments import without_tensor
from .features import Array, Field, list_columns


@dataclass(frozen=True)
class ListInput:
    # Its cells are JSON, as a sample has them.
    field: Field
    rows: list[Array]


def list_input(records: pd.DataFrame, given: Any) -> ListInput | None:
    """The field whose lists are these rows of features, apart from their rounding."""
    wanted = _arrays(given.to_numpy() if isinstance(given, pd.DataFrame) else without_tensor(given))
    for name in list_columns(records) if len(wanted) == len(records) else []:
        rows = _arrays(records[name])
        if rows and all(map(_is_same, rows, wanted, strict=True)):
            return ListInput(Field(name.strip(), pd.Series([json.dumps(row.tolist()) for row in rows])), rows)
    return None


def _arrays(cells: Any) -> list[Array]:
    """Empty unless each cell is a list of finite numbers, or of such lists with one length."""
    try:
        # Parquet gives nested lists as arrays of arrays.
        rows = [np.array(list(without_tensor(cell))) for cell in cells]
        return rows if all(row.size and np.isfinite(row).all() for row in rows) else []
    except TypeError, ValueError:
        return []


def _is_same(own: Array, wanted: Array) -> bool:
    return own.shape == wanted.shape and np.allclose(own.astype(wanted.dtype), wanted)
