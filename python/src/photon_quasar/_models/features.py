"""The fields of records, and the features of a card. Each function computes what docs/reference/features.md states."""

import re
from collections.abc import Callable
from dataclasses import dataclass, replace
from decimal import Decimal
from typing import Any

import numpy as np
import pandas as pd
from numpy.typing import NDArray

from .._records import MAX_NUMBER

Array = NDArray[Any]

# A key that stands for every category that a pipeline's encoders do not know.
UNKNOWN = "\uffff"


class Field:
    """A column of records: its sorted distinct values, and each row's place among them. A gap has the last place."""

    def __init__(self, name: str, cells: pd.Series[Any], was_text: bool = False) -> None:
        numeric = ("integer", "floating", "mixed-integer-float", "decimal", "boolean", "empty")
        if not pd.api.types.is_numeric_dtype(cells):
            cells = cells.astype(object).mask(cells.astype(str) == "")
        self.name = name
        self.was_text = was_text
        self.is_float16 = cells.dtype == np.float16
        self.is_decimal = cells.dtype == object and any(isinstance(cell, Decimal) for cell in cells)
        self.is_text = pd.api.types.infer_dtype(cells.dropna()) not in numeric
        if self.is_text:
            cells = cells.map(str, na_action="ignore")
        else:
            # JSON has no infinite numbers.
            cells = pd.Series(cells.to_numpy(float, na_value=np.nan)).replace([np.inf, -np.inf], np.nan)
        places, keys = pd.factorize(cells, sort=True)
        self.keys: Array = np.asarray(keys)
        self.gaps: Array = places < 0
        self.places: Array = np.where(self.gaps, len(keys), places)
        _, self.first_rows, counts = np.unique(self.places, return_index=True, return_counts=True)
        self.counts: Array = counts[: len(keys)]
        self.path = f"`{name}`" if re.search(r"""[,'"()]""", name) else name
        # True if the model raises an error on a value that it was not trained on.
        self.is_closed = False
        # The same column as `number(x)` reads it, if the card may use that.
        self.amounts: Field | None = None
        # The rows whose number a record can hold only as text.
        self.too_large: Array = np.zeros(len(cells), bool) if self.is_text else cells.abs().to_numpy() > MAX_NUMBER

    def decides(self, column: Array) -> bool:
        """True if rows with the same value here also have the same value in the column."""
        # The first rows rule out most fields.
        return all(same(column[:rows], column[self.first_rows[self.places[:rows]]]) for rows in (500, None))

    @property
    def novelty(self) -> float:
        """The share of new records that will have a value which no row has, by the Good-Turing estimate."""
        return float(np.sum(self.counts == 1) / len(self.places))


@dataclass(frozen=True)
class Column:
    name: str
    # Codes, if the column has categories.
    values: Array
    categories: list[Any] | None
    is_float32: bool
    is_float16: bool = False

    def is_named_after(self, field: Field) -> bool:
        return self.names(field.name)

    def names(self, text: str) -> bool:
        return _words(text) in _words(self.name)

    @property
    def has_name(self) -> bool:
        """False for a column of an array, and for one that scikit-learn has numbered."""
        return not re.fullmatch(r"#\d+|(.*__)?x\d+", self.name)


@dataclass(frozen=True)
class Feature:
    """An entry of a card's `input`, with its value for each key of its field, and for a gap."""

    text: str
    field: Field
    values: Array
    gap: Any = np.nan
    # The table of a `lookup`.
    table: dict[str, Any] | None = None
    # The card's `categories`, for trees that read the field as it is.
    categories: list[Any] | None = None
    # The category of a `dummy`.
    key: str | None = None
    doubt: str | None = None
    # Another field that has the same values in all rows, and may be the right one.
    twin: str | None = None
    # A field that never changes in the rows, and with which the column may compare this one.
    partner: str | None = None

    def apply(self, name: str, *constants: float) -> Feature:
        text = f"{name}({', '.join([self.text, *map(number_text, constants)])})"
        with np.errstate(all="ignore"):
            values = FUNCTIONS[name](self.values, *constants)
            return replace(self, text=text, values=values, gap=FUNCTIONS[name](np.float64(self.gap), *constants))

    def column(self) -> Array:
        """Its value in each row."""
        return np.asarray(np.append(self.values, self.gap).take(self.field.places))


def _words(name: str) -> str:
    return re.sub(r"[\W_]+", " ", f" {name.lower()} ")


def _yeo_johnson(x: Array, exponent: float) -> Any:
    power = np.where(x < 0, 2 - exponent, exponent)
    logarithm = np.log1p(np.abs(x))
    return np.sign(x) * np.where(power == 0, logarithm, np.expm1(power * logarithm) / power)


def _sum(x: Array, y: float) -> Array:
    total = x + y
    return np.where(np.abs(total) <= 4 * np.finfo(float).eps * abs(y), 0.0, total)


FUNCTIONS: dict[str, Callable[..., Any]] = {
    "scale": lambda x, a, b: _sum(x, -a) / b,
    "linear": lambda x, a, b: _sum(x * a, b),
    "log1p": lambda x: np.sign(x) * np.log1p(np.abs(x)),
    "log_plus": lambda x, a: np.log1p(x) if a == 1 else np.log(x + a),
    "power": lambda x, a: x**a,
    "yeo_johnson": _yeo_johnson,
    "clip": lambda x, a, b: np.where(x < a, a, np.where(x > b, b, x)),
    "null_if": lambda x, a: np.where(x == a, np.nan, x),
    "default": lambda x, a: np.where(np.isnan(x), a, x),
    "float32": lambda x: x.astype(np.float32).astype(float),
}


def list_columns(records: pd.DataFrame) -> list[str]:
    objects = [name for name, dtype in records.dtypes.items() if dtype.kind == "O"]
    return [str(name) for name in objects if any(isinstance(cell, list | tuple | np.ndarray) for cell in records[name])]


def same(first: Any, second: Any) -> bool:
    return np.array_equal(first, second, equal_nan=True)


def number_text(number: float) -> str:
    return repr(float(number) + 0.0).removesuffix(".0")
