"""Finds the field that each column of a model was made from, and the feature that makes it again."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Any

import numpy as np
import pandas as pd

from .features import UNKNOWN, Array, Feature, Field, number_text, same
from .scaling import numeric_feature

# A field with more keys gets a table only for its codes, or if it is text and the column has its name.
MAX_NUMBER_KEYS = 32
MAX_TEXT_KEYS = 256
# With a larger `Field.novelty`, a table may fit by chance. An id decides every column.
MAX_NOVELTY = 0.05
# A table of times would know no new record.
TIME = re.compile(r"\d{4}-\d\d|\d+[/.]\d+[/.]\d\d")


@dataclass(frozen=True)
class Column:
    name: str
    # Codes, if the column has categories.
    values: Array
    categories: list[Any] | None
    is_float32: bool


def explain(columns: list[Column], fields: list[Field]) -> list[Feature | None]:
    """One feature for each column, or None if no field gives it."""
    features: list[Feature | None] = []
    for column in columns:
        earlier = [feature for feature in features if feature]
        taken = {feature.text for feature in earlier}
        found = None
        for feature in _candidates(column, columns, fields, earlier[-1].field if earlier else None):
            # Two fields can agree in all rows. Each then has a column of its own.
            if feature.text not in taken:
                found = feature
                break
            found = found or feature
        features.append(found)
    return features


def _candidates(column: Column, columns: list[Column], fields: list[Field], last: Field | None) -> Iterator[Feature]:
    """The features that give the column, the likeliest first. Values decide, and names only break ties."""
    deciding = [field for field in fields if field.decides(column.values)]
    named = [field for field in deciding if _words(field.name) in _words(column.name)]
    groups = [[field] for field in sorted(named, key=lambda field: -len(field.name))]
    if len(np.unique(column.values)) > 1:
        # The dummies of one field stand side by side.
        others = [field for field in deciding if field not in named]
        groups.append(sorted(others, key=lambda field: (not field.is_text, field is not last, len(field.keys))))
    for group in groups:
        for finder in (_as_it_is, _dummy, _lookup):
            for field in group:
                if field.was_text and (finder is not _as_it_is or column.categories):
                    continue
                values = column.values[field.first_rows]
                feature = finder(column, field, values[: len(field.keys)], columns)
                if feature and field.gaps.any():
                    feature = _with_gap(feature, values[-1])
                if feature:
                    yield feature
                    if field in named:
                        return


def _with_gap(feature: Feature, gap: float) -> Feature | None:
    """The feature, with this value for a record that lacks its field."""
    takes_gaps = feature.categories is not None or re.search(r"\b(default|equal|present)\(", feature.text)
    if takes_gaps and np.isclose(feature.gap, gap, equal_nan=True):
        return feature
    if feature.categories is not None or np.isinf(gap) or "null_if(" in feature.text:
        return None
    return replace(feature, gap=np.nan).apply("default", gap)


def _as_it_is(column: Column, field: Field, wanted: Array, _: list[Column]) -> Feature | None:
    """A number, or a category that the trees know by its own name."""
    if column.categories is None:
        return None if field.is_text else numeric_feature(field, wanted, column.is_float32)
    codes = {category: code for code, category in enumerate(column.categories)}
    if not same([codes.get(key, np.nan) for key in field.keys], wanted) or "" in codes:
        return None
    return Feature(field.path, field, wanted, categories=column.categories)


def _dummy(column: Column, field: Field, wanted: Array, _: list[Column]) -> Feature | None:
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
            is_marker = lone == [field.keys[0]] and len(wanted) > MAX_NUMBER_KEYS and field.counts[0] > 1
            if len(lone) != 1 or not (is_open and field.novelty < 0.5 if field.is_text else is_marker):
                return None
            key = lone[0]
        hot = wanted[field.keys == key][0]
        cold = levels[levels != hot][0] if len(levels) == 2 else 0.0
        # If gaps were filled with this category, an unknown word may be a gap that `read_csv` has recognised.
        if field.is_text and hot in gap and UNKNOWN not in field.keys:
            return None
    if field.is_text and (key == UNKNOWN or re.search(r"'|^\s|\s$|^[-+\d.e]+$", key)):
        return None
    text = f"equal({field.path}, '{key}')" if field.is_text else f"equal({field.path}, {number_text(key)})"
    return _between(Feature(text, field, (field.keys == key).astype(float), 0.0), cold, hot)


def _between(flag: Feature, cold: float, hot: float) -> Feature:
    return flag if (cold, hot) == (0, 1) else flag.apply("linear", hot - cold, cold)


def _dummy_key(column: Column, field: Field) -> Any:
    """The value in a name such as job_admin; None if there is none."""
    match = re.search(rf"(?:^|__){re.escape(field.name)}[_=](.+)", column.name, re.S)
    if match is None or field.is_text:
        return match and match[1]
    return float(match[1]) if re.fullmatch(r"-?\d+(\.\d+)?", match[1]) else None


def _lookup(column: Column, field: Field, wanted: Array, columns: list[Column]) -> Feature | None:
    """A table from categories to numbers. The model abstains on other categories, unless a pipeline gives them one."""
    steps = np.diff(np.sort(wanted[~np.isnan(wanted)]))
    are_codes = len(steps) > 0 and steps.min() > 0 and np.mean(steps < 1.01 * steps.min()) > 0.5
    is_small = len(wanted) <= (MAX_TEXT_KEYS if field.is_text else MAX_NUMBER_KEYS)
    is_named = field.is_text and _words(field.name) in _words(column.name)
    if not (is_named or (field.novelty <= MAX_NOVELTY and (is_small or are_codes))):
        return None
    if len(wanted) == 0 or np.isinf(wanted).any() or TIME.match(str(field.keys[0])):
        return None
    table = dict(zip(field.keys.tolist(), wanted.tolist(), strict=True))
    if field.is_text and all(
        table.get(key, code) == code and isinstance(key, str) for code, key in enumerate(column.categories or [])
    ):
        table |= {key: code for code, key in enumerate(column.categories or []) if key != ""}
    if _dummy_key(column, field) in table:
        # The empty dummies beside it name further categories.
        for other in columns:
            if (key := _dummy_key(other, field)) is not None and not other.values.any():
                table.setdefault(key, wanted.min())
    written = {key: None if pd.isna(value) else value for key, value in table.items()}
    entry = {"otherwise": written.pop(UNKNOWN)} if UNKNOWN in written else {}
    name = column.name.replace("'", "’")
    entries = {name: {"keys": list(written), "values": list(written.values()), **entry}}
    return Feature(f"lookup({field.path}, '{name}')", field, wanted, table=entries)


def _words(name: str) -> str:
    return re.sub(r"[\W_]+", " ", f" {name.lower()} ")
