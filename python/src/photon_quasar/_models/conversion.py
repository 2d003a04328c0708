"""Joins the features of a model's columns with an export, and compares the result with Python on all rows."""

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from decimal import Decimal
from typing import Any

import numpy as np
import pandas as pd

from .._errors import PqError
from .columns import explain
from .export import TREE_LIBRARIES, Export, library_of
from .features import Array, Column, Feature, Field, number_text
from .onnx_export import onnx_exports
from .trees import lightgbm_exports, trained_categories, xgboost_exports

# The largest difference from Python's scores without a warning, and with one.
EXACT = 1e-5
CLOSE = 1e-4
# A validator's limits, as in score-agreement.ts: of a score, of its log-odds, and of a difference that it ignores.
TOLERANCE = 1e-3
LOGIT_TOLERANCE = 0.05
LEAST_DIFFERENCE = 1e-6
LEAST_PROBABILITY = 1e-7
MAX_COLUMNS = 4096


@dataclass(frozen=True)
class Conversion:
    export: Export
    # The entries of the card that describe the model.
    entries: dict[str, Any]
    # The features that a validator reads from fields.
    read: list[Feature]
    # The class whose probabilities the scores are.
    scored_class: int
    difference: float
    library: str
    # The columns as a validator computes them.
    values: list[Array]


def convert(
    model: Any,
    table: Any,
    names: list[str] | None,
    fields: list[Field],
    scores: Array,
    suffix: str,
    exports_for: Callable[[list[Array]], Iterator[Export]] | None = None,
    tolerance: float = CLOSE,
) -> Conversion:
    """`table`: the columns that the model takes. It and the fields may have further rows after those with scores.

    `exports_for` stands in for the model if its export exists.
    """
    library = library_of(model)
    is_trees = library in TREE_LIBRARIES
    columns = _columns(table, names, trained_categories(model) if is_trees else None)
    features = explain(columns, fields)
    texts = [not is_trees and column.categories is not None for column in columns]
    features = [_text(columns[place], each) if texts[place] else each for place, each in enumerate(features)]
    lacking = [place for place, feature in enumerate(features) if feature is None]
    if any(columns[place].is_float16 and np.ptp(columns[place].values) != 0 for place in lacking):
        message = "Some columns are float16, whose rounding no validator repeats"
        advice = "give the features before that rounding" if exports_for else "train in float32 or float64"
        raise PqError("MODEL_COLUMN", f"{message}: {advice}.")
    _require_explained([columns[place] for place in lacking if texts[place] or np.ptp(columns[place].values) != 0])
    values = [(each.column() if each else columns[place].values)[: len(scores)] for place, each in enumerate(features)]
    if exports_for:
        exports = exports_for(values)
    elif library == "lightgbm":
        exports = lightgbm_exports(model)
    elif library == "xgboost":
        exports = xgboost_exports(model, suffix, hasattr(table, "toarray"))
    else:
        exports = onnx_exports(model, [column.name for column in columns], values)
    tried = []
    for export in exports:
        p = export.score(values)
        tried += [(np.nan_to_num(np.abs(scores - own), nan=1), export, side) for side, own in ((1, p), (0, 1 - p))]
        errors, export, side = min(tried, key=lambda each: each[0].max())
        if errors.max() <= EXACT / 5:
            break
    if errors.max() > tolerance:
        raise PqError(
            "MODEL_SCORES",
            f"The saved model would differ from Python in {np.sum(errors > tolerance)} of {len(errors)} rows, by up "
            f"to {errors.max():.2g} in row {errors.argmax()}. If you gave scores, they must be this model's unrounded "
            "probabilities for these rows. Otherwise prepare the columns in float64, or choose another model.",
        )
    # A column that never changes does not show its field. It can stay as it is only if it has no effect.
    few = [column[:1000] for column in values]
    for place, feature in enumerate(features):
        if texts[place] or np.ptp(columns[place].values) != 0 or (feature and "lookup(" not in feature.text):
            continue
        changed = [*few[:place], few[place] + 1, *few[place + 1 :]]
        if place not in export.used or np.abs(export.score(changed) - export.score(few)).max() <= EXACT:
            features[place] = None
        elif feature is None:
            _require_explained([columns[place]])
    read = [feature for place, feature in enumerate(features) if feature and place in export.used]
    entries = _entries(columns, features, is_trees, export.has_categories) | export.entries
    return Conversion(export, entries, read, side, errors.max(), library, values)


def scores_agree(p: float, expected: float) -> bool:
    """True if a validator that computes p accepts a sample with the expected score."""
    rounding = 0.5 * 10.0 ** int(Decimal(repr(float(expected))).normalize().as_tuple().exponent)
    both = np.clip([p, expected], LEAST_PROBABILITY, 1 - LEAST_PROBABILITY)
    has_same_odds = bool(np.ptp(np.log(both / (1 - both))) <= LOGIT_TOLERANCE)
    return abs(p - expected) <= TOLERANCE and (has_same_odds or abs(p - expected) <= LEAST_DIFFERENCE + rounding)


def _columns(table: Any, names: list[str] | None, trained: list[list[Any]] | None) -> list[Column]:
    """`trained`: the categories of trees. None for other models, which take a category as its value."""
    if len(table.shape) > 1 and table.shape[1] > MAX_COLUMNS:
        raise PqError("MODEL_UNSUPPORTED", f"A model may take {MAX_COLUMNS} columns: train it on fewer.")
    frame = pd.DataFrame(table.toarray() if hasattr(table, "toarray") else table)
    lists = iter(trained or [])
    columns = []
    for place, (label, cells) in enumerate(frame.items()):
        name = names[place] if names else label if isinstance(label, str) else f"#{label}"
        categories = None
        if trained is not None and cells.dtype == "category":
            categories = next(lists, cells.cat.categories.tolist())
        elif not pd.api.types.is_numeric_dtype(cells) and any(isinstance(cell, str) for cell in cells):
            categories = cells.dropna().unique().tolist()
        if categories is not None:
            cells = pd.Series(pd.Index(categories).get_indexer(pd.Index(cells.astype(object)))).replace(-1, np.nan)
        values = cells.to_numpy(float, na_value=np.nan)
        columns.append(Column(name, values, categories, cells.dtype == np.float32, cells.dtype == np.float16))
    return columns


def _text(column: Column, codes: Feature | None) -> Feature | None:
    """For a graph that takes a field's text as it is. `codes`: the feature that gives its place among the texts."""
    if codes is None:
        return None
    field = codes.field
    texts = [*(column.categories or []), ""]
    *values, fill = (texts[int(code)] for code in np.nan_to_num(np.append(codes.values, codes.gap), nan=-1))
    if values != field.keys.tolist() or "'" in fill:
        return None
    return Feature(f"default({field.path}, '{fill}')" if field.gaps.any() else field.path, field, field.keys, fill)


def _require_explained(columns: list[Column]) -> None:
    if not columns:
        return
    names = ", ".join(column.name for column in columns[:20])
    advice = (
        "They never change. Give rows in which they do, or give features as a data frame with names."
        if all(np.ptp(column.values) == 0 for column in columns)
        else "Records and features must have the same rows in the same order. A card can repeat codes, filled gaps, "
        "dummies, logarithms, powers, bounds, bins and scaling of one field. For anything else, such as a ratio, "
        'an hour or a value from a list, write its expression under "fields" in the file of windows. Then train on '
        "the table that pq model features --windows FILE prints, and give that table as records."
    )
    raise PqError("MODEL_COLUMN", f"No field of the records gives these columns: {names}. {advice}")


def _entries(
    columns: list[Column], features: list[Feature | None], is_trees: bool, has_categories: bool
) -> dict[str, Any]:
    inputs = []
    tables: dict[str, Any] = {}
    categories: dict[str, Any] = {}
    for column, feature in zip(columns, features, strict=True):
        if feature is None:
            inputs.append(f"constant({number_text(column.values[0])})")
            continue
        field = feature.field
        if is_trees and feature.text in (field.path, f"default({field.path}, nan)"):
            # Trees take a field by its plain name, unless that looks like a function or names another column.
            is_unclear = re.fullmatch(r"[a-z]\w*\(.*\)", field.name) or any(
                other.name == field.name and other is not column for other in columns
            )
            feature = replace(feature, text=f"default({field.path}, nan)" if is_unclear else field.name)
        inputs.append(feature.text)
        tables |= feature.table or {}
        categories[feature.text] = feature.categories
    # With null, a validator ignores the categories in the file.
    entries = {"input": inputs, "parameters": tables, "categories": has_categories and categories}
    return {name: entry for name, entry in entries.items() if entry}
