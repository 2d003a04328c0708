"""Saves the card and the sample of an ONNX file that exists, such as an export of PyTorch or Keras."""

import warnings
from collections.abc import Mapping, Sequence
from contextlib import suppress
from os import PathLike
from pathlib import Path
from typing import Any, Literal

import numpy as np
import pandas as pd

from .._errors import PqError
from .amounts import with_amounts
from .arguments import probabilities, records_table, stated_entries, without_tensor
from .conversion import CLOSE, TOLERANCE, Conversion, convert, scores_agree
from .features import Array, list_columns
from .files import card_text, earlier_card, replace_files, sample_of, sample_rows
from .graph import BATCH_FIRST, Graph
from .lists import ListInput, list_input
from .retraining import without_stale_entries
from .save import _fields, _table, _warnings

# These entries of an earlier card describe another export.
DESCRIBED = ("sha256", "_classes", "_calibration")
AS_VALIDATOR = (
    "Compute the scores from the export as a validator does: row by row, and for int8 with the session option "
    'session.x64quantprecision = "1".'
)


def save_card(
    path: str | PathLike[str],
    *,
    kind: str,
    records: Any,
    features: Any,
    scores: Any,
    thresholds: Mapping[str, float] | tuple[float, float] | Literal["keep"] | None = None,
    each: str | None = None,
) -> None:
    """Writes the card of the ONNX file PATH to PATH.json, and about 100 of the records to PATH.sample.csv.

    Args:
        path: An export of a classifier, such as model.onnx. It is not changed.
        kind: The kind of the records that the model judges.
        records: A data frame or a list of dicts, with rows as clients send them. Give all that you have: the card
            knows only the gaps and categories that they show.
        features: The same rows as the model takes them: a table or a tensor, or a list with one for each input. A
            sequence must be the unchanged lists of a field, such as records.history. They may differ in length.
        scores: Your probabilities of a rejection for these rows. They show which output and which class to read.
        thresholds: Such as {"approveBelow": 0.1, "rejectAbove": 0.6}, or (0.1, 0.6). If the earlier card has some, a
            changed model votes only after `pq rehearse --save`, unless you give new ones or "keep".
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
    with warnings.catch_warnings():
        # numpy warns of the readings that are tried here.
        warnings.simplefilter("ignore")
        graph, found = _with_any_lists(path, table, features, p)
    if unclear := next((feature for feature in found.read if feature.twin), None):
        message = f"{unclear.field.name} and {unclear.twin} are equal in all rows, so the model may read either."
        raise PqError("MODEL_COLUMN", f"{message} Name the columns after their fields, or drop one from records.")
    read = list({feature.field.name: feature.field for feature in found.read}.values())
    read += {part.field.name: part.field for part in graph.lists.values()}.values()
    if not read:
        raise PqError("MODEL_UNSUPPORTED", "The model gives all records the same score: train it on more rows.")
    _require_agreement(graph, found, p, sample_rows(read, p, False))
    card = {name: entry for name, entry in card.items() if name not in DESCRIBED} | found.entries
    card["input"] = graph.with_lists(found.entries.get("input", []))
    card["output"] = graph.output_for(found.entries["output"], found.scored_class)
    sample = sample_of(read, p, False)
    card, notes = without_stale_entries(path, earlier, card, sample, thresholds)
    replace_files({f"{path}.sample.csv": sample, f"{path}.json": card_text(card)})
    for warning in dict.fromkeys([*notes, *_warnings(found)]):
        warnings.warn(warning, stacklevel=2)


def _with_any_lists(path: Path, table: pd.DataFrame, features: Any, p: Array) -> tuple[Graph, Conversion]:
    """Single fields come first, because clients may not send a list that the records have beside them."""
    names = list_columns(table)
    single = table.drop(columns=names)
    try:
        return _converted(path, single, _tables(features, len(table)), p)
    except (PqError, TypeError, ValueError) as error:
        # numpy refuses lists of different lengths.
        if not names:
            raise
        given = features if isinstance(features, list | tuple) and len(features) != len(table) else [features]
        lists = [list_input(table, each) for each in given]
        if not any(lists):
            message = (
                f"If the model reads {' or '.join(names)}, give its lists of numbers unchanged as features. They must "
                "not be empty or padded, and any scaling must be inside the model."
            )
            if isinstance(error, PqError):
                raise PqError(error.code, f"{message} {error.message}") from None
            raise PqError("MODEL_COLUMN", message) from error
    parts = [
        found or _tables([_table(without_tensor(each))], len(table))[0]
        for found, each in zip(lists, given, strict=True)
    ]
    return _converted(path, single, parts, p)


def _converted(
    path: Path, table: pd.DataFrame, parts: Sequence[pd.DataFrame | ListInput], p: Array
) -> tuple[Graph, Conversion]:
    graph = Graph(path, parts)
    fields = with_amounts(list(_fields(table)))

    def read(source: Graph, tolerance: float) -> Conversion:
        return convert(None, graph.table, None, fields, p, path.suffix, source.readings, tolerance)

    try:
        return graph, read(graph, TOLERANCE)
    except PqError as error:
        if error.code != "MODEL_SCORES":
            raise
        # Scores of whole batches may differ only in rows outside the sample. A validator takes such a card.
        with suppress(PqError):
            plain = Graph(path, parts, is_plain=True)
            read(plain, CLOSE)
            return graph, read(graph, np.inf)
        message = f"{error.message} {AS_VALIDATOR}"
        raise PqError(error.code, f"{BATCH_FIRST} {message}" if graph.lists else message) from None


def _require_agreement(graph: Graph, found: Conversion, p: Array, rows: list[int]) -> None:
    """Checks the rows of the sample as a validator will."""
    own = graph.scores_alone(found.entries["output"], found.values, rows)
    for row, score in zip(rows, own if found.scored_class else 1 - own, strict=True):
        if not scores_agree(score, p[row]):
            message = f"A validator would give row {row} the score {score:.6g}, and not {p[row]:.6g}."
            raise PqError("MODEL_SCORES", f"{message} {AS_VALIDATOR}")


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
