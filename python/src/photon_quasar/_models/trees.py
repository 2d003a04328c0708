"""The files of LightGBM and XGBoost. Each way in which Python may have scored is one export, the usual one first."""

import json
import re
from collections.abc import Iterator
from functools import partial
from itertools import pairwise
from typing import Any

import numpy as np

from .._errors import PqError
from .export import Export, library_of
from .features import Array

# A booster does not remember the option `missing` of its DMatrix.
USUAL_MARKERS = (0.0, -1.0, -99.0, -999.0, -9999.0)


def booster_of(model: Any) -> Any:
    return model.get_booster() if hasattr(model, "get_booster") else getattr(model, "booster_", model)


def booster_scores(booster: Any, features: Any) -> Array:
    if library_of(booster) == "lightgbm":
        return np.asarray(booster.predict(features))
    return _xgboost_scores(booster, 0, np.nan, features)


def trained_categories(model: Any) -> list[list[Any]]:
    """The lists of the columns that pandas held as categories in training. Empty if the model does not tell them."""
    booster = booster_of(model)
    if library_of(model) == "lightgbm":
        return list(booster.pandas_categorical or [])
    lists = []
    document = json.loads(booster.save_raw("json"))
    for stored in _xgboost_trees(document).get("cats", {}).get("enc", []):
        values = stored.get("utf8_bytes", stored.get("values"))
        letters = bytes(value % 256 for value in values) if stored.get("offsets") else b""
        # XGBoost before 3.4 damages other letters.
        if not letters.isascii() and document["version"] < [3, 4]:
            return []
        texts = [letters[start:end].decode() for start, end in pairwise(stored.get("offsets", []))]
        lists.append(texts or values)
    return [each for each in lists if each]


def lightgbm_exports(model: Any) -> Iterator[Export]:
    import lightgbm

    for iterations in (None, -1):
        text = booster_of(model).model_to_string(num_iteration=iterations)
        if not re.search(r"^objective=(binary |cross_entropy$)", text, re.M) or "\nis_linear=1" in text:
            raise PqError("MODEL_UNSUPPORTED", "Train LightGBM with the objective binary, and without linear_tree.")
        used = {int(place) for line in re.findall(r"^split_feature=(.*)", text, re.M) for place in line.split()}
        yield Export(
            text.encode(),
            {},
            partial(_on_matrix, lightgbm.Booster(model_str=text).predict),
            used,
            has_categories=bool(trained_categories(model)),
        )


def xgboost_exports(model: Any, suffix: str, is_sparse: bool) -> Iterator[Export]:
    booster = booster_of(model).copy()
    document = json.loads(booster.save_raw("json"))
    trees = _xgboost_trees(document).get("trees")
    if not trees or document["learner"]["objective"]["name"] not in (
        "binary:logistic",
        "reg:logistic",
        "binary:logitraw",
    ):
        raise PqError("MODEL_UNSUPPORTED", "Train XGBoost with trees, and with the objective binary:logistic.")
    rounds = booster.num_boosted_rounds()
    best = int(booster.attr("best_iteration") or rounds - 1)
    own = [value for value in [getattr(model, "missing", None)] if value is not None and not np.isnan(value)]
    for missing in [own + [0.0] * is_sparse, *([marker] for marker in USUAL_MARKERS)]:
        # Many notebooks end `iteration_range` at the best iteration, which leaves that one out.
        for count in dict.fromkeys([best + 1, rounds, max(best, 1)]):
            booster.set_attr(best_iteration=str(count - 1) if count < rounds else None)
            used = {
                place
                for tree in trees[: len(trees) * count // rounds]
                for place, left in zip(tree["split_indices"], tree["left_children"], strict=True)
                if left != -1
            }
            content = bytes(booster.save_raw("ubj" if suffix == ".ubj" else "json"))
            entries = {"missingValue": missing or None, "useTrees": "best" if count < rounds else "all"}
            yield Export(
                content,
                entries,
                partial(_on_matrix, partial(_xgboost_scores, booster, count, missing)),
                used,
                has_categories="c" in (booster.feature_types or []),
            )


def _on_matrix(predict: Any, columns: list[Array]) -> Array:
    return np.asarray(predict(np.column_stack(columns)))


def _xgboost_trees(document: Any) -> Any:
    booster = document["learner"]["gradient_booster"]
    return booster.get("gbtree", booster)["model"]


def _xgboost_scores(booster: Any, rounds: int, missing: Any, features: Any) -> Array:
    import xgboost

    if isinstance(features, np.ndarray):
        features = np.where(np.isin(features.astype(np.float32), np.float32(missing)), np.nan, features)
    types = booster.feature_types if isinstance(features, np.ndarray) else None
    rows = xgboost.DMatrix(features, feature_types=types, enable_categorical=True)
    margins = booster.predict(rows, output_margin=True, iteration_range=(0, rounds), validate_features=False)
    return np.asarray(1 / (1 + np.exp(-margins.astype(float))))
