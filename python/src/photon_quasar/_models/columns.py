"""Finds the field that each column of a model was made from, and the feature that makes it again."""

import re
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import numpy as np

from .dummies import dummy, dummy_table, is_one_hot
from .features import Array, Column, Feature, Field, same
from .lookups import bins_or_lookup, closed_lookup, lookup
from .scaling import numeric_feature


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
        features[place] = lookup(columns[place], field, columns[place].values[:1])
    features = _with_twins_noted(features, columns, fields)
    marked = {each.field for each in features if each and each.key}
    guessed = {field for field in marked if not is_one_hot(field, features, columns)}
    features = [
        _with_partner(each, column, still) if each and (each.field in guessed or not each.field.is_text) else each
        for each, column in zip(features, columns, strict=True)
    ]
    tables = {field: dummy_table(field, features, columns) for field in marked}
    return [replace(each, table=tables[each.field]) if each and each.key else each for each in features]


def _with_rival(feature: Feature, column: Column, rival: str) -> Feature:
    doubt = f"The card makes {column.name} from {feature.field.name}, but {rival} fits all rows too."
    return replace(feature, doubt=f"{doubt} Put the right field's name into the column's name.")


def _with_partner(feature: Feature, column: Column, still: list[Field]) -> Feature:
    """The constant of a feature may be the value of a field that never changes in the rows, as in `country != home`."""
    field = feature.field
    for other in still:
        if other.name == field.name or other.is_text != field.is_text or not _has_constant(feature, other.keys[0]):
            continue
        if column.has_name and not column.is_named_after(field) and (field.is_text or column.is_named_after(other)):
            return replace(feature, partner=other.name)
        if column.name != field.name:
            doubt = (
                f"The card makes {column.name} from {field.name} alone, because {other.name} is the same in all rows."
            )
            return replace(feature, doubt=f"{doubt} If the column depends on it, give rows in which it differs.")
    return feature


def _has_constant(feature: Feature, value: Any) -> bool:
    if feature.field.is_text:
        # Of two categories, a dummy may mark either.
        return bool(value == feature.key or (len(feature.field.keys) == 2 and value in feature.field.keys))
    if abs(value) in (0, 1):
        return False
    table: dict[str, Any] = next(iter((feature.table or {}).values()), {})
    if len(table.get("ends", [])) == 2:
        return bool(table["ends"][0] <= value <= table["keys"][1])
    constants = np.abs([float(each) for each in re.findall(r", (-?\d[\d.e+-]*)(?=[,)])", feature.text)])
    return bool(np.isclose(constants, abs(value)).any() or np.isclose(constants, 1 / abs(value)).any())


def _with_twins_noted(
    features: list[Feature | None], columns: list[Column], fields: list[Field]
) -> list[Feature | None]:
    """An unused field that equals a used one in all rows may be the right one."""
    unused = [
        field for field in fields if len(field.keys) > 1 and not any(each and each.field is field for each in features)
    ]

    def noted(feature: Feature, column: Column) -> Feature:
        own = feature.field
        for field in [] if column.is_named_after(own) else unused:
            if np.array_equal(field.keys, own.keys) and same(field.places, own.places):
                return replace(feature, twin=field.name)
        return feature

    return [each and noted(each, column) for each, column in zip(features, columns, strict=True)]


def _candidates(column: Column, fields: list[Field], last: Field | None) -> Iterator[Feature]:
    """The features that give the column, the likeliest first. Values decide, and names only break ties."""
    deciding = [field for field in fields if field.decides(column.values)]
    named = [field for field in deciding if column.is_named_after(field)]
    groups = [[field] for field in sorted(named, key=lambda field: -len(field.name))]
    if len(np.unique(column.values)) > 1:
        # The dummies of one field stand side by side.
        others = [field for field in deciding if field not in named]
        groups.append(sorted(others, key=lambda field: (not field.is_text, field is not last, len(field.keys))))
    for group in groups:
        for finder in (_as_it_is, dummy, bins_or_lookup):
            for field in group:
                if field.was_text and (finder is not _as_it_is or column.categories):
                    continue
                values = column.values[field.first_rows]
                chosen = closed_lookup if field.is_closed and not field.is_text else finder
                feature = chosen(column, field, values[: len(field.keys)])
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
    if column.categories is None and (amounts := field.amounts) and amounts.decides(column.values):
        found = numeric_feature(amounts, column.values[amounts.first_rows[: len(amounts.keys)]], column.is_float32)
        return found and replace(found, field=field, values=found.column()[field.first_rows[: len(wanted)]])
    if column.categories is None:
        return None if field.is_text else numeric_feature(field, wanted, column.is_float32)
    codes = {category: code for code, category in enumerate(column.categories)}
    if not same([codes.get(key, np.nan) for key in field.keys], wanted) or "" in codes:
        return None
    return Feature(field.path, field, wanted, categories=column.categories)
