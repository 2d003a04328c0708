"""Checks the arguments that `save_card` and `save_served_model` have in common."""

import re
from typing import Any

import numpy as np
import pandas as pd

from .._errors import PqError
from .features import Array
from .save import _each, _table, _thresholds


def stated_entries(kind: str, thresholds: Any, each: Any) -> dict[str, Any]:
    if not (isinstance(kind, str) and re.fullmatch(r"[a-z][a-z0-9._-]{0,31}|\*", kind)):
        raise PqError("MODEL_ARGUMENT", 'The kind must be a short name in lower case, such as "loan".')
    return {"kind": kind} | _each(each, kind) | _thresholds(thresholds)


def records_table(records: Any) -> pd.DataFrame:
    table = pd.json_normalize(records) if isinstance(records, list) else _table(records)
    return pd.DataFrame(table).reset_index(drop=True)


def without_tensor(given: Any) -> Any:
    """An array in place of a tensor of PyTorch or TensorFlow."""
    given = given.detach().cpu() if hasattr(given, "detach") else given
    return given.numpy() if hasattr(given, "numpy") and not isinstance(given, pd.DataFrame | pd.Series) else given


def probabilities(scores: Any, rows: int) -> Array:
    """One for each row. Of two columns, the second counts."""
    message = f"scores must have one probability of a rejection, from 0 to 1, for each of the {rows} records."
    try:
        p = np.asarray(without_tensor(scores), dtype=float)
    except (TypeError, ValueError) as error:
        raise PqError("MODEL_ARGUMENT", message) from error
    p = p[:, -1] if p.ndim == 2 and p.shape[1] in (1, 2) else p
    if rows == 0 or p.shape != (rows,) or not np.all((p >= 0) & (p <= 1)):
        raise PqError("MODEL_ARGUMENT", message)
    return p
