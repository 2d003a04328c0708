"""The pipelines of scikit-learn. A card repeats their first steps more exactly than ONNX, which computes in float32."""

from collections.abc import Iterator
from contextlib import suppress
from copy import copy
from numbers import Real
from typing import Any

import pandas as pd

from .features import UNKNOWN

# For each wrapper, the attribute with its fitted model.
WRAPPERS = {
    "FrozenEstimator": "estimator",
    "FixedThresholdClassifier": "estimator_",
    "TunedThresholdClassifierCV": "estimator_",
}


def splits(model: Any, features: Any) -> Iterator[tuple[Any, Any, list[str] | None]]:
    """The last step, the last two, and so on. Each comes with the columns that it takes, and their names if known."""
    steps = _steps(model)
    stages = [(features, [str(name) for name in features.columns] if isinstance(features, pd.DataFrame) else None)]
    for step in steps[:-1]:
        columns, names = stages[-1]
        try:
            names = [str(name) for name in step.get_feature_names_out(names)]
        except AttributeError, TypeError, ValueError:
            names = None
        stages.append((step.transform(columns.copy()), names))
    yield steps[-1], *stages[-1]
    for first in reversed(range(len(steps) - 1)):
        from sklearn.pipeline import make_pipeline

        yield make_pipeline(*steps[first:]), *stages[first]


def final_step(model: Any) -> Any:
    return _steps(model)[-1]


def with_final_step(model: Any, step: Any) -> Any:
    from sklearn.pipeline import make_pipeline

    *earlier, last = [*_steps(model)[:-1], *_steps(step)]
    return make_pipeline(*earlier, last) if earlier else last


def unwrapped(model: Any) -> Any:
    """The model inside of the wrappers that change no score."""
    while inner := WRAPPERS.get(type(model).__name__):
        model = getattr(model, inner, model.estimator)
    return model


def _steps(model: Any) -> list[Any]:
    model = unwrapped(getattr(unwrapped(model), "best_estimator_", model))
    if hasattr(model, "steps"):
        return [inner for _, step in model.steps for inner in _steps(step)]
    if getattr(model, "_preprocessor", None) is not None:
        # HistGradientBoostingClassifier has its own encoder of categories.
        trees = copy(model)
        trees._preprocessor = None
        return [model._preprocessor, trees]
    # A sampler of imbalanced-learn works only during training.
    return [] if model is None or isinstance(model, str) or hasattr(model, "fit_resample") else [model]


def parts(model: Any) -> Iterator[Any]:
    """All fitted steps, also those inside a ColumnTransformer, a vote or a stack."""
    for step in _steps(model):
        yield step
        for _, inner, _ in getattr(step, "transformers_", []):
            yield from parts(inner)
        for inner in getattr(step, "named_estimators_", {}).values():
            yield from parts(inner)


def closed_columns(model: Any, features: Any) -> set[str]:
    """The columns in which an encoder raises an error on a new category."""
    known = [set(each) for part in parts(model) for each in getattr(part, "categories_", [])]
    closed = set()
    for name, cells in features.items() if known and isinstance(features, pd.DataFrame) else []:
        seen = (
            set(cells.dropna().unique()) if cells.dtype != object or cells.map(pd.api.types.is_scalar).all() else set()
        )
        if not seen or not any(seen <= each for each in known):
            continue
        is_text = any(isinstance(key, str) for key in seen)
        numbers = [key for each in known if seen <= each for key in each if isinstance(key, Real) and key == key]
        if not is_text and not numbers:
            continue
        try:
            model.predict_proba(features.iloc[[0]].assign(**{str(name): [UNKNOWN if is_text else max(numbers) + 1]}))
        except ValueError, KeyError:
            closed.add(str(name).strip())
    return closed


def with_all_categories(model: Any, records: pd.DataFrame, features: Any) -> tuple[pd.DataFrame, Any]:
    """Adds a row for each category that only the encoders know, and one with an unknown category if they accept it."""
    known = [set(each) for part in parts(model) for each in getattr(part, "categories_", [])]
    for name in features.columns.intersection(records.columns) if known and isinstance(features, pd.DataFrame) else []:
        if not features[name].astype(object).reset_index(drop=True).equals(records[name].astype(object)):
            continue
        seen = set(records[name].dropna())
        texts = {key for each in known if each & seen for key in each if isinstance(key, str)}
        if not texts or not all(isinstance(key, str) for key in seen):
            continue
        for added in (sorted(texts - seen), [UNKNOWN]):
            rows = [frame.iloc[[0] * len(added)].assign(**{name: added}) for frame in (records, features)]
            # An encoder that refuses a category makes the model abstain on it.
            with suppress(ValueError, KeyError):
                model.predict_proba(rows[1])
                records = pd.concat([records, rows[0]], ignore_index=True)
                features = pd.concat([features, rows[1]], ignore_index=True)
    return records, features
