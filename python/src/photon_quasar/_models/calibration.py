"""Turns a CalibratedClassifierCV of one model into that model and the `calibration` of its card."""

from collections.abc import Mapping
from typing import Any

import numpy as np

from .._errors import PqError
from .conversion import CLOSE
from .features import Array
from .pipelines import final_step, with_final_step

# A validator clips probabilities by so much before it takes their logit.
EPSILON = 1e-7
# Points of the table for a smooth curve, and for each slope of an isotonic one.
CURVE_POINTS = 1025
SLOPE_POINTS = 33
# XGBoost and ONNX compute in float32. A validator's probability may differ from theirs by this share.
ROUNDING = 2e-6


def uncalibrated(model: Any) -> Any:
    """The model without its calibration. None unless it is one calibrated model with probabilities of its own."""
    fitted = getattr(final_step(model), "calibrated_classifiers_", [])
    if len(fitted) != 1 or not hasattr(fitted[0].estimator, "predict_proba"):
        return None
    return with_final_step(model, fitted[0].estimator)


def calibration_of(model: Any, before: Array, after: Array) -> dict[str, Any]:
    """The entry that turns the probabilities of class 1 `before` the calibration into those `after` it."""
    for entry in _candidates(final_step(model).calibrated_classifiers_[0].calibrators[0]):
        if np.abs(calibrate(entry, before) - after).max() <= CLOSE:
            return entry
    message = "A card cannot repeat this calibration. Save the model without it, and run pq model calibrate."
    raise PqError("MODEL_UNSUPPORTED", message)


def _candidates(calibrator: Any) -> list[dict[str, Any]]:
    """scikit-learn calibrates the log-odds of a model that gives them, and the probabilities of any other."""
    if hasattr(calibrator, "beta_"):
        # For a model that gives log-odds, temperature scaling doubles them.
        return [{"method": "temperature", "t": 1 / float(factor * calibrator.beta_)} for factor in (1, 2)]
    if hasattr(calibrator, "a_"):
        grid = np.linspace(0, 1, CURVE_POINTS)
        platt = {"method": "platt", "a": -float(calibrator.a_), "b": -float(calibrator.b_)}
        return [platt, _table(grid, calibrator.predict(grid))] if calibrator.a_ != 0 else []
    x, y = (np.asarray(each, dtype=float) for each in (calibrator.X_thresholds_, calibrator.y_thresholds_))
    margins = np.unique([*x, *np.linspace(x[:-1], x[1:], SLOPE_POINTS)[:, np.diff(y) > 0].ravel()])
    return [_table(x, y), _table(_sigmoid(margins), np.interp(margins, x, y))]


def _table(x: Array, y: Array) -> dict[str, Any]:
    return {"method": "isotonic", "x": x.tolist(), "y": np.maximum.accumulate(y).tolist()}


def for_other_class(entry: dict[str, Any]) -> dict[str, Any]:
    """The same calibration for the probabilities of class 0."""
    if entry["method"] == "isotonic":
        return _table(1 - np.array(entry["x"][::-1]), 1 - np.array(entry["y"][::-1]))
    return entry | {"b": -entry["b"]} if entry["method"] == "platt" else entry


def rounding_errors(entry: Mapping[str, Any], p: Array) -> Array:
    """For each probability, how much a steep step of the calibration can enlarge the rounding of float32."""
    margin = ROUNDING * np.minimum(p, 1 - p) + EPSILON * p
    return np.asarray(np.abs(calibrate(entry, p + margin) - calibrate(entry, p - margin)) / 2)


def calibrate(entry: Mapping[str, Any] | None, p: Array) -> Array:
    """As a validator does it."""
    if entry is None or entry["method"] == "none":
        return p
    if entry["method"] == "isotonic":
        return np.asarray(np.interp(p, entry["x"], entry["y"]))
    clipped = np.clip(p, EPSILON, 1 - EPSILON)
    logits = np.log(clipped / (1 - clipped))
    return _sigmoid(logits / entry["t"] if entry["method"] == "temperature" else entry["a"] * logits + entry["b"])


def _sigmoid(x: Array) -> Array:
    return np.asarray(1 / (1 + np.exp(-x)))
