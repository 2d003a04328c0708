"""Saves the file and the sample of a model that runs in a server."""

import datetime
import json
import re
import warnings
from collections.abc import Mapping
from os import PathLike
from pathlib import Path
from typing import Any, Literal
from urllib.parse import urlsplit

import numpy as np
import pandas as pd

from .._errors import PqError
from .arguments import probabilities, records_table, stated_entries
from .features import Array, Field
from .files import GAPS_PER_FIELD, card_text, replace_files, sample_of
from .retraining import without_stale_entries

MIN_TELLING_ROWS = 20
# A reader of tables may take such a text for a number, a boolean or a gap.
AMBIGUOUS = re.compile(r"\d|^\W*(true|false|na|n/a|nan|null|none|inf|infinity|)\W*$", re.I)


def save_served_model(
    path: str | PathLike[str],
    *,
    url: str,
    kind: str,
    records: Any,
    scores: Any,
    body: Any = None,
    output: Mapping[str, Any] | None = None,
    thresholds: Mapping[str, float] | tuple[float, float] | Literal["keep"] | None = None,
    each: str | None = None,
) -> None:
    """Writes a served model's file to PATH, and about 100 of the records to PATH.sample.csv. It calls no server.

    A second call keeps the entries that you have added to the file, except those that were fitted to other scores.

    Args:
        path: Such as loans.json.
        url: Where validators reach the server, such as http://127.0.0.1:8000/invocations.
        kind: The kind of the records that the model judges.
        records: A data frame or a list of dicts, with rows as clients send them. Validators send these columns to the
            server, in this order, and no others. MLflow cuts fractions in a column of integers, so validators that ask
            it abstain on them.
        scores: The model's probabilities of a rejection for these rows. Of two columns, the second counts.
        body: The form of a request, such as {"parcels": "$records"}. Default: by the end of the url.
        output: Where the answer has them, such as {"tensor": "predict_proba"} or {"rejectClasses": [0]}.
        thresholds: Such as {"approveBelow": 0.1, "rejectAbove": 0.6}, or (0.1, 0.6). If the earlier file has some, a
            changed model votes only after `pq rehearse --save`, unless you give new ones or "keep".
        each: A list in the kind's records, such as "transactions". The model then judges its items, and `records`
            are single items. Default: the earlier file's.

    Raises:
        PqError: If a validator could not use the files. No file is written then.
    """
    path = Path(path)
    if path.suffix != ".json":
        raise PqError("MODEL_ARGUMENT", f"A served model is saved as JSON: name its file {path.stem}.json.")
    if not _is_http(url):
        raise PqError("MODEL_ARGUMENT", "Give the server's url, such as http://127.0.0.1:8000/invocations.")
    table = records_table(records)
    p = probabilities(scores, len(table))
    _require_names(table)
    rows = _usable_rows(_fields(table), p)
    fields = _fields(table.iloc[rows])
    if empty := [field.name for field in fields if field.gaps.all()]:
        raise PqError("MODEL_COLUMN", f"No record has a value for {', '.join(empty)}: give rows that have one.")
    earlier = _earlier_entries(path)
    card = {"type": "served"} | earlier | {"url": url} | stated_entries(kind, thresholds, each)
    card["input"] = [field.name for field in fields]
    texts = [field for field, (_, cells) in zip(fields, table.items(), strict=True) if not _is_boolean(cells)]
    if text := [field.name for field in texts if field.is_text and any(map(AMBIGUOUS.search, field.keys))]:
        card["text"] = text
    # A sample has one spelling for both, so only a column without other gaps shows what an empty cell means.
    if emptied := [name for name, cells in table.items() if cells.notna().all() and (cells.astype(str) == "").any()]:
        card["absentAsEmpty"] = emptied
    if integers := _integers(table, card, body or card.get("body"), card.pop("integers", None)):
        card["integers"] = integers
    if body is not None:
        card["body"] = body
    if output is not None:
        card["output"] = dict(output)
    # A validator abstains on a record without any field, as trees do.
    sample = sample_of(fields, p[rows], True)
    card, notes = without_stale_entries(path, earlier, card, sample, thresholds)
    replace_files({f"{path}.sample.csv": sample, str(path): card_text(card)})
    for note in notes:
        warnings.warn(note, stacklevel=2)


def _is_http(url: Any) -> bool:
    try:
        return bool(re.fullmatch(r"https?://\S+", url) and urlsplit(url).hostname)
    except TypeError, ValueError:
        return False


def _require_names(table: pd.DataFrame) -> None:
    names = list(table.columns)
    are_plain = all(isinstance(name, str) and name == name.strip() and name not in ("", "python_p") for name in names)
    if not (names and are_plain and len(set(names)) == len(names)):
        message = "Give records whose columns have different names, without outer blanks, and none called python_p."
        raise PqError("MODEL_ARGUMENT", message)


def _is_boolean(cells: pd.Series[Any]) -> bool:
    return pd.api.types.infer_dtype(cells.dropna().astype(object)) == "boolean"


def _integers(table: pd.DataFrame, card: dict[str, Any], body: Any, earlier: Any) -> dict[str, Any]:
    """Only MLflow takes its types from a frame. For other servers, the user states them."""
    is_mlflow_path = urlsplit(card["url"]).path.rstrip("/").endswith("/invocations")
    is_mlflow_body = isinstance(body, dict) and any(str(name).startswith("dataframe_") for name in body)
    if card["protocol"] == "mlflow" if "protocol" in card else is_mlflow_path or is_mlflow_body:
        return {str(name): found for name, cells in table.items() if (found := _integer_type(cells))}
    return {name: each for name, each in earlier.items() if name in table} if isinstance(earlier, dict) else {}


def _integer_type(cells: pd.Series[Any]) -> str | None:
    """Also finds it in the nullable, sparse and Arrow types of pandas."""
    found = re.search(r"u?int\d+", cells.dtype.name.lower())
    return found[0] if found and cells.dtype.kind in "iu" else None


def _fields(table: pd.DataFrame) -> list[Field]:
    return [Field(str(name), _as_sent(cells.reset_index(drop=True))) for name, cells in table.items()]


def _as_sent(cells: pd.Series[Any]) -> pd.Series[Any]:
    """Booleans and times are spelt as clients send them, so that the server gets the same type from the sample."""
    if pd.api.types.is_numeric_dtype(cells) and not _is_boolean(cells):
        return cells
    values = cells.astype(object)
    if any(isinstance(cell, list | tuple | dict | np.ndarray) for cell in values):
        raise PqError("MODEL_COLUMN", f"{cells.name} has lists or objects. A server gets numbers, texts and booleans.")
    if _is_boolean(cells):
        return values.map(lambda cell: "true" if cell else "false", na_action="ignore")
    return values.map(lambda cell: cell.isoformat() if isinstance(cell, datetime.date) else cell, na_action="ignore")


def _usable_rows(fields: list[Field], p: Array) -> Array:
    """The rows whose scores tell one model from another, and the first gaps of each field."""
    has_value = ~np.all([field.gaps for field in fields], axis=0)
    is_usable = has_value & (p > 0) & (p < 1)
    if is_usable.sum() < MIN_TELLING_ROWS:
        message = f"{is_usable.sum()} scores lie strictly between 0 and 1, and a sample needs {MIN_TELLING_ROWS}."
        raise PqError("MODEL_SCORES", f"{message} Give more rows, with probabilities and not labels.")
    for field in fields:
        is_usable[np.flatnonzero(field.gaps & has_value)[:GAPS_PER_FIELD]] = True
    return np.flatnonzero(is_usable)


def _earlier_entries(path: Path) -> dict[str, Any]:
    if not path.exists():
        return {}
    try:
        earlier = {**json.loads(path.read_bytes())}
    except (ValueError, TypeError) as error:
        raise PqError("MODEL_CARD", f"{path} is no JSON object: correct it or remove it. {error}") from error
    if earlier.get("type") != "served":
        raise PqError("MODEL_ARGUMENT", f"{path} holds another type of model, or a card: choose another name.")
    derived = ("text", "absentAsEmpty", "sha256")
    return {name: entry for name, entry in earlier.items() if name not in derived}
