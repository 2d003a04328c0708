"""Saves the card and the sample of an ONNX file that exists, such as an export of PyTorch or Keras."""

import math
import warnings
from collections.abc import Iterator, Mapping
from functools import partial
from os import PathLike
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd

from .._errors import PqError
from .arguments import probabilities, records_table, stated_entries, without_tensor
from .conversion import convert
from .export import Export
from .features import Array
from .files import card_text, earlier_card, replace_files, sample_of
from .retraining import without_stale_entries
from .save import _fields, _table, _warnings

TYPES = {
    "tensor(float)": np.float32,
    "tensor(double)": np.float64,
    "tensor(float16)": np.float16,
    "tensor(int64)": np.int64,
    "tensor(int32)": np.int32,
    "tensor(bool)": np.bool_,
    "tensor(string)": object,
}
# These entries of an earlier card describe another export.
DESCRIBED = ("sha256", "_classes", "_calibration")
BATCH_ROWS = 4096
# An output with more columns holds no classes.
MAX_CLASSES = 64


def save_card(
    path: str | PathLike[str],
    *,
    kind: str,
    records: Any,
    features: Any,
    scores: Any,
    thresholds: Mapping[str, float] | tuple[float, float] | None = None,
    each: str | None = None,
) -> None:
    """Writes the card of the ONNX file PATH to PATH.json, and about 100 of the records to PATH.sample.csv.

    Args:
        path: An export of a classifier, such as model.onnx. It is not changed.
        kind: The kind of the records that the model judges.
        records: A data frame or a list of dicts, with rows as clients send them. Give all that you have: the card
            knows only the gaps and categories that they show.
        features: The same rows as the model takes them: a table or a tensor, or a list with one for each input.
        scores: Your probabilities of a rejection for these rows. They show which output and which class to read.
        thresholds: Such as {"approveBelow": 0.1, "rejectAbove": 0.6}, or (0.1, 0.6). Default: the earlier card's.
        each: A list in the kind's records, such as "transactions". The model then judges its items, and `records`
            are single items. Default: the earlier card's.

    Raises:
        PqError: If a validator would not give Python's scores. No file is written then.
    """
    path = Path(path)
    earlier = earlier_card(path)
    card = earlier | stated_entries(kind, thresholds, each)
    table = records_table(records)
    p = probabilities(scores, len(table))
    graph = _Graph(path, _tables(features, len(table)))
    with warnings.catch_warnings():
        # numpy warns of the readings that are tried here.
        warnings.simplefilter("ignore")
        found = convert(None, graph.table, None, list(_fields(table)), p, path.suffix, graph.readings)
    if unclear := next((feature for feature in found.read if feature.twin), None):
        message = f"{unclear.field.name} and {unclear.twin} are equal in all rows, so the model may read either."
        raise PqError("MODEL_COLUMN", f"{message} Name the columns after their fields, or drop one from records.")
    read = list({feature.field.name: feature.field for feature in found.read}.values())
    if not read:
        raise PqError("MODEL_UNSUPPORTED", "The model gives all records the same score: train it on more rows.")
    card = {name: entry for name, entry in card.items() if name not in DESCRIBED} | found.entries
    card["output"] = graph.output_for(found.entries["output"], found.scored_class)
    sample = sample_of(read, p, False)
    card, notes = without_stale_entries(path, earlier, card, sample)
    replace_files({f"{path}.sample.csv": sample, f"{path}.json": card_text(card)})
    for warning in dict.fromkeys([*notes, *_warnings(found)]):
        warnings.warn(warning, stacklevel=2)


def _tables(features: Any, rows: int) -> list[pd.DataFrame]:
    is_several = isinstance(features, list | tuple) and all(hasattr(each, "shape") for each in features)
    # A list of rows is one table.
    is_several = is_several and all(tuple(each.shape[:1]) == (rows,) for each in features)
    tables = []
    for given in features if is_several else [features]:
        table = _table(without_tensor(given))
        if table.shape[:1] != (rows,):
            message = f"records has {rows} rows, and features has the shape {tuple(table.shape)}."
            raise PqError("MODEL_ARGUMENT", f"{message} Give the same rows, such as records=raw.loc[X.index].")
        tables.append(pd.DataFrame(table.reshape(rows, -1) if table.ndim > 2 else table).reset_index(drop=True))
    return tables


class _Graph:
    """An ONNX file, and the tables for its inputs side by side."""

    def __init__(self, path: Path, tables: list[pd.DataFrame]) -> None:
        self.session = _session(path)
        self.inputs = self.session.get_inputs()
        self.widths = _widths(self.inputs, [table.shape[1] for table in tables])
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

    def _scores(self, tensor: str, scale: str, column: int, columns: list[Array]) -> Array:
        values = self._outputs(columns)[tensor]
        if scale == "score":
            values = 1 / (1 + np.exp(-values))
        elif scale == "logits":
            weights = np.exp(values - values.max(axis=1, keepdims=True))
            values = weights / weights.sum(axis=1, keepdims=True)
        return values[:, column]

    def _outputs(self, columns: list[Array]) -> dict[str, Array]:
        """The outputs that may hold classes. All readings share one run."""
        if self._last is None or self._last[0] is not columns:
            floats = ("tensor(float)", "tensor(double)", "tensor(float16)")
            names = [each.name for each in self.session.get_outputs() if each.type in floats]
            step = 1 if self.inputs[0].shape[:1] == [1] else BATCH_ROWS
            rows = len(columns[0])
            try:
                runs = [self.session.run(names, self._feeds(columns, at, step)) for at in range(0, rows, step)]
                parts = zip(names, zip(*runs, strict=True), strict=True) if names else []
                outputs = {name: np.concatenate([np.ravel(each) for each in part]) for name, part in parts}
                outputs = {name: values.astype(float).reshape(rows, -1) for name, values in outputs.items()}
            except Exception as error:
                # ONNX Runtime raises errors of many types.
                message = "The export must take these features, in batches of any size or of one row"
                raise PqError("MODEL_ARGUMENT", f"{message}: {str(error)[:500]}") from error
            self._last = (columns, {name: each for name, each in outputs.items() if each.shape[1] <= MAX_CLASSES})
        if not self._last[1]:
            raise PqError("MODEL_UNSUPPORTED", "The export gives no probabilities or logits: export a classifier.")
        return self._last[1]

    def _feeds(self, columns: list[Array], start: int, rows: int) -> dict[str, Array]:
        parts = (column[start : start + rows] for column in columns)
        feeds = {}
        for each, width in zip(self.inputs, self.widths, strict=True):
            matrix: Array = np.column_stack([next(parts) for _ in range(width)]).astype(TYPES[each.type])
            feeds[each.name] = matrix if _width(each) is None else matrix.reshape(-1, *each.shape[1:])
        return feeds


def _session(path: Path) -> Any:
    try:
        import onnxruntime
    except ImportError as error:
        raise PqError("MODEL_LIBRARY", f"save_card runs the export: pip install onnxruntime. {error}") from error
    options = onnxruntime.SessionOptions()
    options.log_severity_level = 4
    try:
        return onnxruntime.InferenceSession(str(path), options, providers=["CPUExecutionProvider"])
    except Exception as error:
        raise PqError("MODEL_ARGUMENT", f"Export the model to {path} as ONNX first: {str(error)[:500]}") from error


def _width(graph_input: Any) -> int | None:
    """The values in one row; None if the file leaves that open."""
    inner = graph_input.shape[1:]
    return math.prod(inner) if graph_input.shape and all(isinstance(size, int) for size in inner) else None


def _widths(inputs: list[Any], given: list[int]) -> list[int]:
    """The columns that each input gets. One table may fill several inputs, in their order."""
    taken = [_width(each) for each in inputs]
    if len(given) == 1 and None not in taken and sum(filter(None, taken)) == given[0]:
        return list(filter(None, taken))
    is_matched = len(given) == len(taken) and all(own in (None, each) for own, each in zip(taken, given, strict=True))
    if is_matched and taken.count(None) <= 1:
        return given
    wanted = ", ".join(f"{each.name} {each.shape}" for each in inputs)
    message = f"The export takes {wanted}, and features has tables with {given} columns."
    raise PqError("MODEL_ARGUMENT", f"{message} Give one table for each input, in this order, and export fixed widths.")
