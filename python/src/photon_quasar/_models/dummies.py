"""Finds the columns that mark one value of a field."""

import re
from typing import Any

import numpy as np

from .features import UNKNOWN, Array, Column, Feature, Field, number_text
from .lookups import MAX_TEXT_KEYS


def dummy(column: Column, field: Field, wanted: Array) -> Feature | None:
    """A column that marks one value of the field, or its gaps. It may be scaled."""
    levels = np.unique(column.values)
    if len(levels) > 2 or not np.isfinite(levels).all() or len(wanted) == 0:
        return None
    gap = column.values[field.gaps][:1]
    key: Any = _dummy_key(column, field)
    if np.ptp(wanted) == 0 and key not in field.keys.tolist():
        if len(levels) == 2 and (key is None or not field.is_text):
            return _between(Feature(f"present({field.path})", field, np.ones(len(wanted)), 0.0), gap[0], wanted[0])
        # No row has this category, but the column's name tells it.
        cold = wanted[0]
        hot = gap[0] if len(levels) == 2 else 1.0
        if key is None or (len(levels) == 1 and cold != 0):
            return None
    else:
        lone = [field.keys[wanted == level][0] for level in levels if np.sum(wanted == level) == 1]
        if key not in lone:
            # Values that no row has may belong to a column such as job_other, or lie beyond a number's threshold.
            is_open = not re.search("other|rare|infrequent", column.name, re.I)
            if len(lone) != 1 or not (field.is_text and is_open and field.novelty < 0.5):
                return None
            key = lone[0]
        hot = wanted[field.keys == key][0]
        cold = levels[levels != hot][0] if len(levels) == 2 else 0.0
    flags = (field.keys == key).astype(float)
    if not field.is_text:
        return _between(Feature(f"equal({field.path}, {number_text(key)})", field, flags, 0.0), cold, hot)
    quoted = key.replace("'", "''")
    flag = Feature(f"dummy({field.path}, '{quoted}')", field, flags, key=key)
    return None if key == UNKNOWN else _between(flag, cold, hot)


def _between(flag: Feature, cold: float, hot: float) -> Feature:
    return flag if (cold, hot) == (0, 1) else flag.apply("linear", hot - cold, cold)


def _dummy_key(column: Column, field: Field) -> Any:
    """The value in a name such as job_admin; None if there is none."""
    match = re.search(rf"(?:^|__){re.escape(field.name)}[_=](.+)", column.name, re.S)
    if match is None or field.is_text:
        return match and match[1]
    return float(match[1]) if re.fullmatch(r"-?\d+(\.\d+)?", match[1]) else None


def is_one_hot(field: Field, features: list[Feature | None], columns: list[Column]) -> bool:
    """True if the dummies of a field are 0 for other categories. A column such as is_risky may mark more."""
    own = [
        (each.key, column)
        for each, column in zip(features, columns, strict=True)
        if each and each.key and each.field is field
    ]
    # An encoder makes one for each category, and may drop the first.
    is_complete = len(own) >= max(2, len(field.keys) - 1)
    return UNKNOWN in field.keys or is_complete or all(column.names(key) for key, column in own)


def dummy_table(field: Field, features: list[Feature | None], columns: list[Column]) -> dict[str, Any]:
    own = [feature for feature in features if feature and feature.field is field]
    # If a dummy marks the gaps, an unknown word may be a gap that only `read_csv` has recognised.
    is_open = UNKNOWN in field.keys or not any(field.gaps.any() and each.gap > each.values.min() for each in own)
    is_open = is_open and not field.is_closed and is_one_hot(field, features, columns)
    seen = set() if is_open and len(field.keys) > len(own) + MAX_TEXT_KEYS else set(field.keys) - {UNKNOWN}
    keys = sorted(seen | {feature.key for feature in own if feature.key})
    return {f"dummies of {field.name}": {"keys": keys, **({"otherwise": 0} if is_open else {})}}
