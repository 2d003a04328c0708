"""Runs an ONNX file as a validator does, and finds the ways to read a probability from it."""

import math
from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd

from .._errors import PqError
from .export import Export
from .features import Array
from .lists import ListInput
from .session import mentions, open_session

TYPES = {
    "tensor(float)": np.float32,
    "tensor(double)": np.float64,
    "tensor(float16)": np.float16,
    "tensor(int64)": np.int64,
    "tensor(int32)": np.int32,
    "tensor(bool)": np.bool_,
    "tensor(string)": object,
}
BATCH_ROWS = 4096
# A validator's limit for one input with a fixed batch.
MAX_BATCH_ELEMENTS = 2**24
# An output with more columns holds no classes.
MAX_CLASSES = 64
BATCH_FIRST = "A sequence model must classify a whole list, and take the batch first (batch_first=True in PyTorch)."


class Graph:
    """An ONNX file, and the tables for its inputs side by side."""

    def __init__(self, path: Path, parts: Sequence[pd.DataFrame | ListInput], is_plain: bool = False) -> None:
        """`is_plain`: it runs whole batches with the runtime's defaults, which a validator does not."""
        self.session = _session(path, is_plain)
        self.inputs = self.session.get_inputs()
        self.lists = {place: part for place, part in enumerate(parts) if isinstance(part, ListInput)}
        self.is_unbatched = _is_unbatched(self.inputs, self.session.get_outputs())
        self.shapes = [[1, *each.shape] if self.is_unbatched else each.shape for each in self.inputs]
        self.batch = _batch(self.shapes)
        is_single = self.lists or (not is_plain and _mixes_rows(path))
        self.step = 1 if is_single else self.batch or BATCH_ROWS
        tables = [pd.DataFrame(index=range(len(each.rows))) if isinstance(each, ListInput) else each for each in parts]
        taken = [0 if place in self.lists else _width(shape) for place, shape in enumerate(self.shapes)]
        self.widths = _widths(self.inputs, taken, [table.shape[1] for table in tables])
        self.table = pd.concat(tables, axis=1)
        names = list(self.table.columns)
        # A card's tables bear the names of their columns, so no two may be equal.
        self.table.columns = pd.Index(
            [name if isinstance(name, str) and names.count(name) == 1 else place for place, name in enumerate(names)]
        )
        self.classes: dict[str, int] = {}
        self._last: tuple[list[Array], dict[str, Array]] | None = None

    def readings(self, columns: list[Array]) -> Iterator[Export]:
        """Every way in which a card can read a probability from the outputs."""
        used = set(range(len(columns)))
        for tensor, values in self._outputs(columns).items():
            width = self.classes[tensor] = values.shape[1]
            for scale in ("probability", "score" if width == 1 else "logits"):
                for column in reversed(range(width)):
                    output = {"tensor": tensor, "task": "classifier", "scale": scale, "rejectClasses": [column]}
                    yield Export(b"", {"output": output}, partial(self._scores, tensor, scale, column), used)

    def output_for(self, reading: dict[str, Any], scored_class: int) -> dict[str, Any]:
        """`scored_class` is 0 if Python's scores are 1 minus those of the reading."""
        width = self.classes[reading["tensor"]]
        others = [column for column in range(width) if column not in reading["rejectClasses"]]
        rejected = [str(scored_class)] if width == 1 else reading["rejectClasses"] if scored_class else others
        return reading | {"rejectClasses": rejected}

    def with_lists(self, features: list[str]) -> list[str]:
        """The card's input: the features of the tables, and the field of each list at its place."""
        names = list(features)
        for place, each in reversed(self.lists.items()):
            names.insert(sum(self.widths[:place]), each.field.path)
        return names

    def scores_alone(self, reading: dict[str, Any], columns: list[Array], rows: list[int]) -> Array:
        """The scores of these rows, each from a run of its own."""
        values = self._run(columns, [np.array([row]) for row in rows])[reading["tensor"]]
        return _probabilities(values, reading["scale"])[:, reading["rejectClasses"][0]]

    def _scores(self, tensor: str, scale: str, column: int, columns: list[Array]) -> Array:
        return _probabilities(self._outputs(columns)[tensor], scale)[:, column]

    def _outputs(self, columns: list[Array]) -> dict[str, Array]:
        """The outputs that may hold classes. All readings share one run."""
        if self._last is None or self._last[0] is not columns:
            rows = np.arange(len(columns[0] if columns else self.table))
            outputs = self._run(columns, np.split(rows, rows[self.step :: self.step]))
            self._last = (columns, {name: each for name, each in outputs.items() if each.shape[1] <= MAX_CLASSES})
        if not self._last[1]:
            message = "The export gives no probabilities or logits: export a classifier."
            raise PqError("MODEL_UNSUPPORTED", BATCH_FIRST if self.lists else message)
        return self._last[1]

    def _run(self, columns: list[Array], batches: list[Array]) -> dict[str, Array]:
        floats = ("tensor(float)", "tensor(double)", "tensor(float16)")
        outputs: dict[str, list[Array]] = {each.name: [] for each in self.session.get_outputs() if each.type in floats}
        try:
            for rows in batches if outputs else []:
                filled = np.resize(rows, self.batch or len(rows))
                results = self.session.run(list(outputs), self._feeds(columns, filled))
                for parts, result in zip(outputs.values(), results, strict=True):
                    parts.append(np.reshape(result, (len(filled), -1))[: len(rows)])
        except Exception as error:
            # ONNX Runtime raises errors of many types.
            message = "The export must take these features, and give one result for each row"
            message = f"{BATCH_FIRST} {message}" if self.lists else message
            raise PqError("MODEL_ARGUMENT", f"{message}: {str(error)[:500]}") from error
        declared = {each.name: each.shape[-1] if each.shape else 1 for each in self.session.get_outputs()}
        # A validator refuses a result for each step of a list.
        return {
            name: np.concatenate(parts).astype(float)
            for name, parts in outputs.items()
            if not self.lists or all(part.shape[1] in (1, declared[name]) for part in parts)
        }

    def _feeds(self, columns: list[Array], rows: Array) -> dict[str, Array]:
        parts = (column[rows] for column in columns)
        feeds: dict[str, Array] = {}
        for place, (each, shape, width) in enumerate(zip(self.inputs, self.shapes, self.widths, strict=True)):
            if place in self.lists:
                batch = np.stack([self.lists[place].rows[row] for row in rows])
            else:
                batch = np.column_stack([next(parts) for _ in range(width)])
                batch = batch if _width(shape) is None else batch.reshape(-1, *shape[1:])
            feeds[each.name] = (batch[0] if self.is_unbatched else batch).astype(TYPES[each.type])
        return feeds


def _probabilities(values: Array, scale: str) -> Array:
    if scale == "score":
        values = 1 / (1 + np.exp(-values))
    elif scale == "logits":
        weights = np.exp(values - values.max(axis=1, keepdims=True))
        values = weights / weights.sum(axis=1, keepdims=True)
    return values


def _mixes_rows(path: Path) -> bool:
    """Dynamic quantisation scales a batch by its largest value, and an `If` takes one branch for a whole batch."""
    # A short name needs the tag and the length of its field.
    return mentions(path, b"DynamicQuantize", b"\x22\x02If")


def _first_size(shape: list[Any]) -> int | None:
    return shape[0] if shape and isinstance(shape[0], int) and shape[0] > 0 else None


def _is_unbatched(inputs: list[Any], outputs: list[Any]) -> bool:
    """True for an export whose example was one row, as in tensor-facts.ts."""
    shape = inputs[0].shape if len(inputs) == 1 else []
    is_batch = len(shape) > 1 and any(each.shape and _first_size(each.shape) in (None, shape[0]) for each in outputs)
    return _first_size(shape) not in (None, 1) and not is_batch


def _batch(shapes: list[list[Any]]) -> int | None:
    """The rows of a batch; None if the file leaves that open."""
    sizes = {_first_size(shape) for shape in shapes}
    if len(sizes) != 1 or any((_first_size(each) or 1) * (_width(each) or 1) > MAX_BATCH_ELEMENTS for each in shapes):
        message = "The batches of the export's inputs differ in size, or are too large"
        raise PqError("MODEL_ARGUMENT", f"{message}: export it with a dynamic batch axis.")
    return sizes.pop()


def _session(path: Path, is_plain: bool) -> Any:
    try:
        import onnxruntime
    except ImportError as error:
        raise PqError("MODEL_LIBRARY", f"save_card runs the export: pip install onnxruntime. {error}") from error
    options = onnxruntime.SessionOptions()
    options.add_session_config_entry("session.x64quantprecision", "0" if is_plain else "1")
    try:
        return open_session(path, options)
    except Exception as error:
        raise PqError("MODEL_ARGUMENT", f"Export the model to {path} as ONNX first: {str(error)[:500]}") from error


def _width(shape: list[Any]) -> int | None:
    """The values in one row; None if the file leaves that open."""
    inner = shape[1:]
    return math.prod(inner) if shape and all(isinstance(size, int) for size in inner) else None


def _widths(inputs: list[Any], taken: list[int | None], given: list[int]) -> list[int]:
    """The columns that each input gets. One table may fill several inputs, in their order."""
    if len(given) == 1 and all(taken) and sum(filter(None, taken)) == given[0]:
        return list(filter(None, taken))
    is_matched = len(given) == len(taken) and all(own in (None, each) for own, each in zip(taken, given, strict=True))
    if is_matched and taken.count(None) <= 1:
        return given
    wanted = ", ".join(f"{each.name} {each.shape}" for each in inputs)
    message = f"The export takes {wanted}, and features has tables with {given} columns."
    raise PqError("MODEL_ARGUMENT", f"{message} Give one table for each input, in this order, and export fixed widths.")
