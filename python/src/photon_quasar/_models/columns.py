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
MIN_BIN_ROWS = 3
# No record has a larger number.
MAX_NUMBER = 2**53
NOT_LINEAR = re.compile(r"(log1p|log_plus|clip|lookup|equal)\(")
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
        last = earlier[-1].field if earlier else None
        candidates = _candidates(column, fields, last)
        # Two fields can agree in all rows. Each then has a column of its own.
        found = next((each for each in candidates if each.text not in taken), None)
        found = found or next(_candidates(column, fields, last), None)
        if found and found.field is not last and column.name[:1] != "#" and len(np.unique(column.values)) == 2:
            rival = next((each.field.name for each in candidates if each.field.name != found.field.name), None)
            found = _with_rival(found, column, rival) if rival else found
        features.append(found)
    # If as many fields as unexplained columns never change, they belong together.
    still = [field for field in fields if len(field.first_rows) == len(field.keys) == 1]
    places = [place for place, column in enumerate(columns) if not features[place] and np.ptp(column.values) == 0]
    for place, field in zip(places, still, strict=True) if len(places) == len(still) else []:
        features[place] = _lookup(columns[place], field, columns[place].values[:1])
    features = _with_twins_noted(_with_scaled_counts(features), columns, fields)
    tables = {field: _dummy_table(field, features) for field in {each.field for each in features if each and each.key}}
    return [replace(each, table=tables[each.field]) if each and each.key else each for each in features]


def _with_rival(feature: Feature, column: Column, rival: str) -> Feature:
    doubt = f"The card makes {column.name} from {feature.field.name}, but {rival} fits all rows too."
    return replace(feature, doubt=f"{doubt} Put the right field's name into the column's name.")


def _with_twins_noted(
    features: list[Feature | None], columns: list[Column], fields: list[Field]
) -> list[Feature | None]:
    """An unused field that equals a used one in all rows may be the right one."""
    unused = [
        field for field in fields if len(field.keys) > 1 and not any(each and each.field is field for each in features)
    ]

    def noted(feature: Feature, column: Column) -> Feature:
        own = feature.field
        for field in [] if _words(own.name) in _words(column.name) else unused:
            if np.array_equal(field.keys, own.keys) and same(field.places, own.places):
                return _with_rival(feature, column, field.name)
        return feature

    return [each and noted(each, column) for each, column in zip(features, columns, strict=True)]


def _with_scaled_counts(features: list[Feature | None]) -> list[Feature | None]:
    """Any function fits a count that shows only two values. If all other numbers are just scaled, so is this one."""
    numbers = [each for each in features if each and not each.field.is_text]
    others = [each.text for each in numbers if len(each.values) > 2]
    if not others or not all(re.search(r"(scale|linear)\(", text) and not NOT_LINEAR.search(text) for text in others):
        return features

    def scaled(feature: Feature) -> Feature | None:
        field = feature.field
        is_alone = sum(each.field is field for each in numbers) == 1
        if not (is_alone and feature.table and len(field.keys) == 2 and field.keys[0] == 0):
            return None
        low, high = feature.values
        line = Feature(field.path, field, field.keys).apply("linear", (high - low) / field.keys[1], low)
        return (_with_gap(line, feature.gap) if field.gaps.any() else line) if low < high else None

    return [each and (scaled(each) or each) for each in features]


def _dummy_table(field: Field, features: list[Feature | None]) -> dict[str, Any]:
    own = [feature for feature in features if feature and feature.field is field]
    # If a dummy marks the gaps, an unknown word may be a gap that only `read_csv` has recognised.
    is_open = UNKNOWN in field.keys or not any(field.gaps.any() and each.gap > each.values.min() for each in own)
    seen = set() if is_open and len(field.keys) > len(own) + MAX_TEXT_KEYS else set(field.keys) - {UNKNOWN}
    keys = sorted(seen | {feature.key for feature in own if feature.key})
    return {f"dummies of {field.name}": {"keys": keys, **({"otherwise": 0} if is_open else {})}}


def _candidates(column: Column, fields: list[Field], last: Field | None) -> Iterator[Feature]:
    """The features that give the column, the likeliest first. Values decide, and names only break ties."""
    deciding = [field for field in fields if field.decides(column.values)]
    named = [field for field in deciding if _words(field.name) in _words(column.name)]
    groups = [[field] for field in sorted(named, key=lambda field: -len(field.name))]
    if len(np.unique(column.values)) > 1:
        # The dummies of one field stand side by side.
        others = [field for field in deciding if field not in named]
        groups.append(sorted(others, key=lambda field: (not field.is_text, field is not last, len(field.keys))))
    for group in groups:
        for finder in (_as_it_is, _dummy, _bins_or_lookup):
            for field in group:
                if field.was_text and (finder is not _as_it_is or column.categories):
                    continue
                values = column.values[field.first_rows]
                feature = finder(column, field, values[: len(field.keys)])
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


def _as_it_is(column: Column, field: Field, wanted: Array) -> Feature | None:
    """A number, or a category that the trees know by its own name."""
    if column.categories is None:
        return None if field.is_text else numeric_feature(field, wanted, column.is_float32)
    codes = {category: code for code, category in enumerate(column.categories)}
    if not same([codes.get(key, np.nan) for key in field.keys], wanted) or "" in codes:
        return None
    return Feature(field.path, field, wanted, categories=column.categories)


def _dummy(column: Column, field: Field, wanted: Array) -> Feature | None:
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
    dummy = Feature(f"dummy({field.path}, '{quoted}')", field, flags, key=key)
    return None if key == UNKNOWN else _between(dummy, cold, hot)


def _between(flag: Feature, cold: float, hot: float) -> Feature:
    return flag if (cold, hot) == (0, 1) else flag.apply("linear", hot - cold, cold)


def _dummy_key(column: Column, field: Field) -> Any:
    """The value in a name such as job_admin; None if there is none."""
    match = re.search(rf"(?:^|__){re.escape(field.name)}[_=](.+)", column.name, re.S)
    if match is None or field.is_text:
        return match and match[1]
    return float(match[1]) if re.fullmatch(r"-?\d+(\.\d+)?", match[1]) else None


def _lookup(column: Column, field: Field, wanted: Array) -> Feature | None:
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
    entry = {"otherwise": _json(table.pop(UNKNOWN))} if UNKNOWN in table else {}
    return _with_table(
        column, field, wanted, {"keys": list(table), "values": list(map(_json, table.values())), **entry}
    )


def _bins_or_lookup(column: Column, field: Field, wanted: Array) -> Feature | None:
    """Ranges of numbers that share a value. Their true edges are unknown, so the model abstains between them."""
    starts = np.flatnonzero(np.diff(pd.factorize(wanted)[0], prepend=-2))
    if field.is_text or not 2 <= len(starts) <= min(MAX_NUMBER_KEYS, len(wanted) / 2) or np.isinf(wanted).any():
        return _lookup(column, field, wanted)
    is_serial_number = field.counts.max() == 1 and not (field.keys % 1).any()
    if is_serial_number or np.add.reduceat(field.counts, starts).min() < MIN_BIN_ROWS:
        return _lookup(column, field, wanted)
    keys = field.keys[starts].tolist()
    ends = field.keys[np.append(starts[1:], 0) - 1].tolist()
    # Two ranges mean a threshold, which also holds beyond the given values. `pd.cut` may give NaN there.
    if len(starts) == 2:
        keys[0] = -MAX_NUMBER if keys[0] < ends[0] else keys[0]
        ends[1] = MAX_NUMBER if keys[1] < ends[1] else ends[1]
    return _with_table(column, field, wanted, {"keys": keys, "ends": ends, "values": list(map(_json, wanted[starts]))})


def _with_table(column: Column, field: Field, wanted: Array, table: dict[str, Any]) -> Feature:
    name = column.name.replace("'", "’")
    return Feature(f"lookup({field.path}, '{name}')", field, wanted, table={name: table})


def _json(value: float) -> float | None:
    return None if np.isnan(value) else value


def _words(name: str) -> str:
    return re.sub(r"[\W_]+", " ", f" {name.lower()} ")
