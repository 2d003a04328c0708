"""Compares a new model with the earlier one of the same path."""

import hashlib
from pathlib import Path
from typing import Any

# These entries were measured on one model, and the text says how to get them again.
FITTED = {"calibration": "run pq model calibrate", "metrics": "measure them again", "reference": "write it again"}
# A validator refuses a card with this in place of its thresholds, and pq rehearse --save replaces it.
UNCHOSEN = "unchosen"


def is_same_model(path: Path, content: bytes, earlier: dict[str, Any], card: dict[str, Any]) -> bool:
    """False if the earlier card was fitted to another model, or for another class."""
    is_same_file = earlier.get("sha256") == hashlib.sha256(content).hexdigest() or (
        path.exists() and path.read_bytes() == content
    )
    # A card that was written by hand may name no class.
    is_same_class = earlier.get("output", {}).get("rejectClasses", [1]) == card["output"]["rejectClasses"]
    return bool(is_same_file and is_same_class)


def stale_entries(is_same: bool, earlier: dict[str, Any], thresholds: Any) -> list[str]:
    """The earlier entries that do not fit the new model. Old thresholds could approve records that they stopped."""
    if is_same:
        return []
    return [name for name in [*FITTED, *(["thresholds"] if thresholds is None else [])] if name in earlier]


def without(card: dict[str, Any], stale: list[str]) -> dict[str, Any]:
    """The card keeps a mark in place of stale thresholds, so that the model does not vote by the default ones."""
    kept = {name: entry for name, entry in card.items() if name not in stale}
    return kept | {"thresholds": UNCHOSEN} if "thresholds" in stale else kept


def stale_warning(name: str) -> str:
    if name == "thresholds":
        return "The new model has no thresholds yet, so it cannot vote. Choose them with pq rehearse --save."
    return f'The card\'s "{name}" belonged to the earlier model, and is removed. If you need it, {FITTED[name]}.'


def without_stale_entries(
    path: Path, earlier: dict[str, Any], card: dict[str, Any], sample: bytes, thresholds: Any
) -> tuple[dict[str, Any], list[str]]:
    """The card and its warnings, where the earlier model is gone. Only an equal sample shows that it was the same."""
    file = Path(f"{path}.sample.csv")
    stale = stale_entries(file.exists() and file.read_bytes() == sample, earlier, thresholds)
    return without(card, stale), [stale_warning(name) for name in stale]
