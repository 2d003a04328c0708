"""Writes a model's file, its card and its sample."""

import csv
import hashlib
import io
import json
from pathlib import Path
from typing import Any

import numpy as np

from .._errors import PqError
from .features import Array, Field, number_text

# These entries describe one training, so those of an earlier card no longer hold.
TRAINED = ("input", "parameters", "categories", "missingValue", "useTrees", "singlePrecision", "absentAsEmpty")
SAMPLE_ROWS = 100
GAPS_PER_FIELD = 3
MAX_CARD_BYTES = 4 * 2**20


def earlier_card(path: Path) -> dict[str, Any]:
    """The entries that a new card keeps. A validator also finds the card of model.txt in model.json."""
    for file in [Path(f"{path}.json"), *([path.with_suffix(".json")] if path.exists() else [])]:
        if file == path or not file.exists():
            continue
        try:
            card = {**json.loads(file.read_bytes())}
        except (ValueError, TypeError) as error:
            raise PqError("MODEL_CARD", f"{file} is no JSON object: correct it or remove it. {error}") from error
        if "learner" not in card:
            return {name: entry for name, entry in card.items() if name not in TRAINED}
    return {}


def sample_rows(fields: list[Field], scores: Array, is_trees: bool, is_usable: Array | None = None) -> list[int]:
    """Usable rows from the lowest score to the highest, and the first gaps of each field."""
    rows = np.argsort(scores, kind="stable")
    if is_usable is not None and is_usable.any():
        rows = rows[is_usable[rows]]
    if is_trees:
        # Trees abstain on a record without any of their fields.
        rows = rows[~np.all([field.gaps[rows] for field in fields], axis=0)]
    chosen = set(rows[np.linspace(0, len(rows) - 1, SAMPLE_ROWS).astype(int)])
    for field in fields:
        chosen.update(np.sort(rows[field.gaps[rows]])[:GAPS_PER_FIELD])
    return sorted(chosen)


def sample_of(fields: list[Field], scores: Array, is_trees: bool, is_usable: Array | None = None) -> bytes:
    text = io.StringIO()
    writer = csv.writer(text)
    writer.writerow([*(field.name for field in fields), "python_p"])
    for row in sample_rows(fields, scores, is_trees, is_usable):
        cells = ["" if field.gaps[row] else field.keys[field.places[row]] for field in fields]
        writer.writerow(cell if isinstance(cell, str) else number_text(cell) for cell in [*cells, scores[row]])
    return text.getvalue().encode()


def write_files(path: Path, content: bytes, card: dict[str, Any], sample: bytes) -> None:
    """The earlier files stay until all new ones are whole."""
    if "sha256" in card:
        card = card | {"sha256": hashlib.sha256(content).hexdigest()}
    # The sample comes first, so that a validator never finds the new model without one.
    replace_files({f"{path}.sample.csv": sample, f"{path}.json": card_text(card), str(path): content})


def card_text(card: dict[str, Any]) -> bytes:
    text = json.dumps(card, indent=2, ensure_ascii=False, default=lambda value: value.item()).encode() + b"\n"
    if len(text) > MAX_CARD_BYTES:
        raise PqError("MODEL_CARD", "The card would have more than 4 MiB: train without the fields that hold ids.")
    return text


def replace_files(files: dict[str, bytes]) -> None:
    """Writes files of one folder, in this order."""
    Path(next(iter(files))).parent.mkdir(parents=True, exist_ok=True)
    try:
        for name, data in files.items():
            new = Path(f"{name}.new")
            new.unlink(missing_ok=True)
            # A sample has rows of customers.
            new.touch(0o600 if name.endswith(".sample.csv") else 0o666, exist_ok=False)
            new.write_bytes(data)
        for name in files:
            Path(f"{name}.new").replace(name)
    finally:
        for name in files:
            Path(f"{name}.new").unlink(missing_ok=True)
