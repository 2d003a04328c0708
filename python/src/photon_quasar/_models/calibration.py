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
# scikit-learn clips them by so much.
SKLEARN_EPSILON = float(np.finfo(float).eps)
# A unanimous forest has the probability 0 or 1. Its sum in float32 can miss that by so much.
CERTAIN = 2e-6
# The table for a smooth curve has so many points, and covers the log-odds up to this size.
CURVE_POINTS = 1025
CURVE_MARGIN = 12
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
    """scikit-learn fits an isotonic calibration to probabilities, and the other methods to their log-odds."""
    if hasattr(calibrator, "beta_"):
        return [{"method": "temperature", "t": 1 / float(calibrator.beta_)}]
    if hasattr(calibrator, "a_"):
        platt = {"method": "platt", "a": -float(calibrator.a_), "b": -float(calibrator.b_)}
        return [platt, _sigmoid_table(calibrator)] if calibrator.a_ != 0 else []
    x, y = (np.asarray(each, dtype=float) for each in (calibrator.X_thresholds_, calibrator.y_thresholds_))
    return [_table(x, y)]


def _sigmoid_table(calibrator: Any) -> dict[str, Any]:
    """For a model with probabilities of 0 or 1, whose log-odds are larger in scikit-learn than in a validator."""
    margins = np.linspace(-CURVE_MARGIN, CURVE_MARGIN, CURVE_POINTS)
    largest = -np.log(SKLEARN_EPSILON)
    x = np.array([CERTAIN, *_sigmoid(margins), 1 - CERTAIN])
    return _table(x, calibrator.predict(np.array([-largest, *margins, largest])))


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
