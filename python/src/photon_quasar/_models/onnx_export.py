"""Exports the models of scikit-learn and CatBoost to ONNX."""

from collections.abc import Iterator
from copy import deepcopy
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import numpy as np
import pandas as pd

from .._errors import PqError
from .export import Export, library_of
from .features import Array
from .pipelines import final_step, parts
from .session import open_session
from .sklearn_trees import trees_as_onnx

OPSETS = {"": 18, "ai.onnx.ml": 3}
MAX_GRAPH_BYTES = 64 * 2**20
# The default token pattern of scikit-learn, and the same for the runtime, whose \w knows only ASCII.
PYTHON_WORDS = r"(?u)\b\w\w+\b"
RUNTIME_WORDS = r"[\pL\pN_]{2,}"
ADVICE = {
    "CalibratedClassifierCV": "train it with ensemble=False, or save the plain model and run pq model calibrate",
    "VotingClassifier": "save each of its models, and name all files in the setting models, which joins their scores",
}


def onnx_exports(model: Any, names: list[str], columns: list[Array]) -> Iterator[Export]:
    """An export in float32, and then one in float64 if there is one."""
    for precision in (np.float32, np.float64):
        try:
            import onnxruntime

            proto = _catboost(model) if library_of(model) == "catboost" else trees_as_onnx(model, OPSETS)
            proto = proto or _sklearn(model, names, columns, precision)
            content = proto.SerializeToString()
            session = open_session(content, onnxruntime.SessionOptions())
            _scores(session, [column[:1] for column in columns])
        except ImportError as error:
            advice = "Run pip install onnxruntime skl2onnx with Python 3.14."
            raise PqError("MODEL_LIBRARY", f"This model needs the libraries of ONNX: {error}. {advice}") from error
        except Exception as error:
            # The exporters raise errors of many types. Few operators take float64.
            if precision is np.float64:
                return
            name = type(final_step(model)).__name__
            advice = ADVICE.get(name, "choose other options or another model")
            message = f"This {name} has no export to ONNX: {advice}. {str(error)[:500]}"
            raise PqError("MODEL_UNSUPPORTED", message) from error
        if len(content) > MAX_GRAPH_BYTES:
            raise PqError(
                "MODEL_UNSUPPORTED", "The model has more than 64 MiB: train a smaller one, as with max_depth."
            )
        read = {name for node in proto.graph.node for name in node.input}
        inputs = proto.graph.input
        used = {place for place in range(len(names)) if len(inputs) == 1 or inputs[place].name in read}
        has_loop = any(node.op_type == "Scan" for node in proto.graph.node)
        warning = "This model has a loop. Give each command that loads it --allow-operator Scan." if has_loop else None
        output = {"tensor": proto.graph.output[-1].name, "scale": "probability"}
        yield Export(content, {"output": output}, partial(_scores, session), used, warning)


def _sklearn(model: Any, names: list[str], columns: list[Array], precision: type) -> Any:
    from skl2onnx import convert_sklearn
    from skl2onnx.common.data_types import DoubleTensorType, FloatTensorType, StringTensorType
    from sklearn.linear_model import LogisticRegression

    from .log_odds import calibrate_log_odds

    texts = [column.dtype == object for column in columns]
    has_gaps = any(column.dtype != object and np.isnan(column).any() for column in columns)
    # skl2onnx never finishes a tree that splits off the gaps of a column.
    if has_gaps and not any(hasattr(part, "missing_values") for part in parts(model)):
        raise ValueError("Its columns have gaps, which must be filled.")
    number = FloatTensorType if precision is np.float32 else DoubleTensorType
    inputs = [("features", number([None, len(names)]))]
    model = deepcopy(model)
    if any(texts) or any(hasattr(part, "transformers_") for part in parts(model)):
        types = [StringTensorType if is_text else number for is_text in texts]
        inputs = [(name, kind([None, 1])) for name, kind in zip(names, types, strict=True)]
    for part in parts(model):
        # A text of ONNX cannot be NaN.
        if any(isinstance(fill, str) for fill in getattr(part, "statistics_", [])):
            part.missing_values = ""
        for categories in getattr(part, "categories_", []):
            if any(isinstance(each, str) for each in categories):
                categories[pd.isna(categories)] = ""
        calibrate_log_odds(part)
        # skl2onnx refuses this default of VotingClassifier, which changes no score.
        if hasattr(part, "flatten_transform"):
            part.flatten_transform = False
        # skl2onnx doubles the log-odds of the first, and cannot stack the second. Both have this model's margin.
        if type(part).__name__ in ("LinearDiscriminantAnalysis", "LinearSVC"):
            part.__class__ = LogisticRegression
            vars(part).update(vars(LogisticRegression()))
    options: dict[int, Any] = {id(final_step(model)): {"zipmap": False}} | _stacked_margins(final_step(model))
    for part in parts(model):
        if getattr(part, "token_pattern", None) == PYTHON_WORDS and part.analyzer == "word":
            options[id(part)] = {"tokenexp": RUNTIME_WORDS}
    return convert_sklearn(model, "model", inputs, options=options, target_opset=OPSETS)


def _stacked_margins(stack: Any) -> dict[int, dict[str, bool]]:
    """skl2onnx stacks only probabilities rightly. Returns the options that put margins in their place."""
    from sklearn.pipeline import make_pipeline

    options = {}
    for place, method in enumerate(getattr(stack, "stack_method_", [])):
        if method == "decision_function":
            stack.stack_method_[place] = "predict_proba"
            inner = stack.estimators_[place]
            stack.estimators_[place] = inner if hasattr(inner, "steps") else make_pipeline(inner)
            options[id(final_step(inner))] = {"raw_scores": True}
    return options


def _catboost(model: Any) -> Any:
    import onnx

    with TemporaryDirectory() as folder:
        path = str(Path(folder, "model.onnx"))
        model.save_model(path, format="onnx")
        return onnx.load(path)


def _scores(session: Any, columns: list[Array]) -> Array:
    types = {"tensor(float)": np.float32, "tensor(double)": np.float64, "tensor(string)": object}
    inputs = session.get_inputs()
    tensors = [np.column_stack(columns)] if len(inputs) == 1 else [column[:, None] for column in columns]
    feeds: dict[str, Array] = {
        each.name: tensor.astype(types[each.type]) for each, tensor in zip(inputs, tensors, strict=True)
    }
    (rows,) = session.run([session.get_outputs()[-1].name], feeds)
    return np.array([list(row.values()) for row in rows] if isinstance(rows, list) else rows, dtype=float)[:, 1]
