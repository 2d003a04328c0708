"""Corrects skl2onnx's sigmoid calibration: scikit-learn applies it to log-odds, and skl2onnx to probabilities."""

from dataclasses import dataclass
from typing import Any

import numpy as np
from skl2onnx import get_model_alias, update_registered_converter
from skl2onnx.algebra import onnx_ops as op
from skl2onnx.common.data_types import Int64TensorType, guess_numpy_type

from .calibration import CERTAIN, SKLEARN_EPSILON
from .pipelines import unwrapped


@dataclass(eq=False)
class LogOdds:
    """Stands in for a classifier in an export. It gives log-odds in place of the probabilities."""

    model: Any
    classes_: Any


def calibrate_log_odds(model: Any) -> None:
    """Changes a CalibratedClassifierCV for its export. skl2onnx already takes a `decision_function` as log-odds."""
    for fitted in getattr(model, "calibrated_classifiers_", []):
        if fitted.method == "sigmoid" and not hasattr(fitted.estimator, "decision_function"):
            fitted.estimator = LogOdds(unwrapped(fitted.estimator), fitted.estimator.classes_)


def _convert(scope: Any, operator: Any, container: Any) -> None:
    model = operator.raw_operator.model
    tensor = type(operator.inputs[0].type)
    p = scope.declare_local_variable("probabilities", tensor())
    inner = scope.declare_local_operator(get_model_alias(type(model)), model)
    inner.inputs = operator.inputs
    inner.outputs.extend([scope.declare_local_variable("label", Int64TensorType()), p])

    number = guess_numpy_type(tensor())
    version = {"op_version": container.target_opset}
    one, certain, epsilon = (np.array([each], number) for each in (1, CERTAIN, SKLEARN_EPSILON))
    rest = op.OnnxSub(one, p, **version)
    rest = op.OnnxWhere(op.OnnxLess(rest, certain, **version), epsilon, rest, **version)
    odds = op.OnnxDiv(op.OnnxMax(p, epsilon, **version), rest, **version)
    op.OnnxLog(odds, output_names=operator.outputs[1:], **version).add_to(scope, container)
    op.OnnxIdentity(inner.outputs[0], output_names=operator.outputs[:1], **version).add_to(scope, container)


def _shapes(operator: Any) -> None:
    operator.outputs[0].type.shape = [None]
    operator.outputs[1].type.shape = [None, len(operator.raw_operator.classes_)]


update_registered_converter(LogOdds, "PhotonQuasarLogOdds", _shapes, _convert)
