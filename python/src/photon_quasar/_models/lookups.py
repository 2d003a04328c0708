"""Finds the columns that give each category or each range of numbers a value."""

import re
import warnings
from typing import Any

import numpy as np
import pandas as pd

from .features import UNKNOWN, Array, Column, Feature, Field

# A field with more keys gets a table only for its codes, or if it is text and the column has its name.
MAX_NUMBER_KEYS = 32
MAX_TEXT_KEYS = 256
# With a larger `Field.novelty`, a table may fit by chance. An id decides every column.
MAX_NOVELTY = 0.05
MIN_BIN_ROWS = 3
# No record has a larger number.
MAX_NUMBER = 2**53
# A table of times would know no new record.
TIME = re.compile(r"\d{4}-\d\d|\d+[/.]\d+[/.]\d\d")
# Three parts, a year and another part, or a word and a number.
DATE_PARTS = re.compile(r"\d[-. ]\w+[-., ]+\d|\d{4}\W\w|\w\W+\d{4}|[a-z]{3}\W?\d|\d\W?[a-z]{3}", re.I)
# The label that `pd.cut` and `pd.qcut` give a bin, such as (18, 25].
INTERVAL = re.compile(r"([(\[])(-?[\d.]+|-inf), (-?[\d.]+|inf)([)\]])$")


def lookup(column: Column, field: Field, wanted: Array) -> Feature | None:
    """A table from categories to numbers. The model abstains on other categories, unless a pipeline gives them one."""
    steps = np.diff(np.sort(wanted[~np.isnan(wanted)]))
    are_codes = len(steps) > 0 and steps.min() > 0 and np.mean(steps < 1.01 * steps.min()) > 0.5
    is_small = len(wanted) <= (MAX_TEXT_KEYS if field.is_text else MAX_NUMBER_KEYS)
    is_named = field.is_text and column.is_named_after(field)
    if not (is_named or (field.novelty <= MAX_NOVELTY and (is_small or are_codes))):
        return None
    if len(wanted) == 0 or np.isinf(wanted).any() or TIME.match(str(field.keys[0])):
        return None
    table = dict(zip(field.keys.tolist(), wanted.tolist(), strict=True))
    if field.is_text and all(
        table.get(key, code) == code and isinstance(key, str) for code, key in enumerate(column.categories or [])
    ):
        table |= {key: code for code, key in enumerate(column.categories or []) if key != ""}
    entry = {"otherwise": _json(table.pop(UNKNOWN))} if UNKNOWN in table else {}
    return _with_table(
        column, field, wanted, {"keys": list(table), "values": list(map(_json, table.values())), **entry}
    )


def closed_lookup(column: Column, field: Field, wanted: Array) -> Feature | None:
    """For numbers that an encoder takes as categories. No formula would abstain on a new one."""
    return _with_table(column, field, wanted, {"keys": field.keys.tolist(), "values": list(map(_json, wanted))})


def has_dates(field: Field) -> bool:
    """True for dates in any notation. A text such as 1-5 could be a date, but it is more often a range."""
    keys = [key for key in field.keys[:MAX_TEXT_KEYS] if key != UNKNOWN] if field.is_text else []
    if len(keys) < 2 or not all(DATE_PARTS.search(key) for key in keys):
        return False
    with warnings.catch_warnings():
        # pandas warns of days that come before their months.
        warnings.simplefilter("ignore")
        # A month and a short year, such as Dec-11, are no date without a long year.
        return all(
            any(pd.notna(pd.to_datetime(text, errors="coerce")) for text in (key, f"{key} 2000", f"1-{key}"))
            for key in keys
        )


def bins_or_lookup(column: Column, field: Field, wanted: Array) -> Feature | None:
    """Ranges of numbers that share a value. Where their edges are unknown, the model abstains between them."""
    if labelled := not field.is_text and _labelled_bin(column, field, wanted):
        return labelled
    starts = np.flatnonzero(np.diff(pd.factorize(wanted)[0], prepend=-2))
    if field.is_text or not 2 <= len(starts) <= min(MAX_NUMBER_KEYS, len(wanted) / 2) or np.isinf(wanted).any():
        return lookup(column, field, wanted)
    is_serial_number = field.counts.max() == 1 and not (field.keys % 1).any()
    if is_serial_number or np.add.reduceat(field.counts, starts).min() < MIN_BIN_ROWS:
        return lookup(column, field, wanted)
    keys = field.keys[starts].tolist()
    ends = field.keys[np.append(starts[1:], 0) - 1].tolist()
    # Two ranges mean a threshold, which also holds beyond the given values. `pd.cut` may give NaN there.
    if len(starts) == 2:
        keys[0] = -MAX_NUMBER if keys[0] < ends[0] else keys[0]
        ends[1] = MAX_NUMBER if keys[1] < ends[1] else ends[1]
    return _with_table(column, field, wanted, {"keys": keys, "ends": ends, "values": list(map(_json, wanted[starts]))})


def _labelled_bin(column: Column, field: Field, wanted: Array) -> Feature | None:
    """A dummy whose name states its edges, such as age_(18, 25]."""
    match = INTERVAL.search(column.name)
    if match is None or not column.is_named_after(field):
        return None
    low, high = np.clip([float(match[2]), float(match[3])], -MAX_NUMBER, MAX_NUMBER)
    low = low if match[1] == "[" else np.nextafter(low, np.inf)
    high = high if match[4] == "]" else np.nextafter(high, -np.inf)
    is_inside = (low <= field.keys) & (field.keys <= high)
    hot, cold = (np.unique(wanted[side]) for side in (is_inside, ~is_inside))
    if not len(hot) == len(cold) == 1:
        return None
    table = {"keys": [low], "ends": [high], "values": [_json(hot[0])], "otherwise": _json(cold[0])}
    return _with_table(column, field, wanted, table)


def _with_table(column: Column, field: Field, wanted: Array, table: dict[str, Any]) -> Feature:
    name = column.name.replace("'", "’")
    return Feature(f"lookup({field.path}, '{name}')", field, wanted, table={name: table})


def _json(value: float) -> float | None:
    return None if np.isnan(value) else value
