"""Compares a new model with the earlier one of the same path."""

import csv
import hashlib
import io
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import numpy as np

from .calibration import calibrate
from .features import Array

# These entries were measured on one model, and the text says how to get them again.
FITTED = {"calibration": "run pq model calibrate", "metrics": "measure them again", "reference": "write it again"}
# Kept thresholds get a warning if the share of a vote moves by the first number, or by the second and by FACTOR.
LARGE_CHANGE = 0.15
SMALL_CHANGE = 0.05
FACTOR = 3


def stale_entries(path: Path, content: bytes, earlier: dict[str, Any], card: dict[str, Any]) -> list[str]:
    """The entries of the earlier card that were fitted to another model, or for another class."""
    is_same_file = earlier.get("sha256") == hashlib.sha256(content).hexdigest() or (
        path.exists() and path.read_bytes() == content
    )
    # A card that was written by hand may name no class.
    is_same_class = earlier.get("output", {}).get("rejectClasses", [1]) == card["output"]["rejectClasses"]
    return [] if is_same_file and is_same_class else [name for name in FITTED if name in earlier]


def stale_warning(name: str) -> str:
    return f'The card\'s "{name}" belonged to the earlier model, and is removed. If you need it, {FITTED[name]}.'


def without_stale_entries(
    path: Path, earlier: dict[str, Any], card: dict[str, Any], sample: bytes
) -> tuple[dict[str, Any], list[str]]:
    """The card and its warnings, where the earlier model is gone. Only an equal sample shows that it was the same."""
    file = Path(f"{path}.sample.csv")
    is_same = file.exists() and file.read_bytes() == sample
    stale = [] if is_same else [name for name in FITTED if name in earlier]
    kept = {name: entry for name, entry in card.items() if name not in stale}
    notes = [stale_warning(name) for name in stale]
    if card.get("thresholds") is earlier.get("thresholds"):
        notes += threshold_warnings(path, earlier, kept, sample)
    return kept, notes


def threshold_warnings(path: Path, earlier: dict[str, Any], card: dict[str, Any], sample: bytes) -> Iterator[str]:
    """Each sample runs from its model's lowest score to its highest, so it shows the shares of the votes."""
    # Without an earlier sample, there is nothing to compare. A validator reports a card or sample that is damaged.
    with suppress(OSError, ValueError, LookupError, TypeError, csv.Error):
        before = _shares(Path(f"{path}.sample.csv").read_bytes(), earlier)
        after = _shares(sample, card)
        change = np.abs(after - before)
        is_multiple = np.maximum(before, after) >= FACTOR * np.minimum(before, after)
        if ((change >= LARGE_CHANGE) | (is_multiple & (change >= SMALL_CHANGE))).any():
            yield (
                f"The kept thresholds approve about {after[0]:.0%} of the rows and reject {after[1]:.0%}. With the "
                f"earlier model, they approved {before[0]:.0%} and rejected {before[1]:.0%}. Choose new ones with "
                "pq rehearse, and give them as thresholds=."
            )


def _shares(sample: bytes, card: dict[str, Any]) -> Array:
    """The shares of approved and of rejected rows."""
    header, *rows = filter(None, csv.reader(io.StringIO(sample.decode("utf-8-sig"))))
    column = header.index("python_p") if "python_p" in header else -1
    p = calibrate(card.get("calibration"), np.array([float(row[column]) for row in rows]))
    thresholds = card["thresholds"]
    return np.array([np.mean(p <= thresholds["approveBelow"]), np.mean(p >= thresholds["rejectAbove"])])
