"""Saves a model, so that a validator computes Python's scores from records as clients send them."""

import re
import warnings
from collections.abc import Iterator, Mapping
from dataclasses import replace
from os import PathLike
from pathlib import Path
from typing import Any, Literal

import numpy as np
import pandas as pd

from .._errors import PqError
from .amounts import AMOUNT, with_amounts
from .calibration import calibration_of, for_other_class, rounding_errors, uncalibrated
from .classes import rejected_class, require_minority
from .conversion import CLOSE, EXACT, Conversion, convert
from .export import TREE_LIBRARIES, library_of
from .features import Array, Field, list_columns
from .files import earlier_card, sample_of, write_files
from .lookups import MAX_NOVELTY, MAX_NUMBER_KEYS, has_dates
from .pipelines import closed_columns, final_step, splits, unwrapped, with_all_categories
from .retraining import is_same_model, stale_entries, stale_warning, without
from .trees import booster_of, booster_scores

FEW_ROWS = 100
NUMBER = re.compile(r"\s*(-?(0|[1-9]\d*)(\.\d+)?)?\s*")


def save_model(
    model: Any,
    path: str | PathLike[str],
    *,
    kind: str,
    records: Any,
    features: Any,
    scores: Any = None,
    thresholds: Mapping[str, float] | tuple[float, float] | Literal["keep"] | None = None,
    reject: Any = None,
    each: str | None = None,
) -> None:
    """Writes the model to PATH, its card to PATH.json, and about 100 of the records to PATH.sample.csv.

    Args:
        model: A fitted binary classifier of LightGBM, XGBoost, scikit-learn or CatBoost, or a pipeline.
        path: Such as model.txt for LightGBM, model.json for XGBoost, and model.onnx for the others.
        kind: The kind of the records that the model judges.
        records: A data frame or a list of dicts, with rows as clients send them. Give all that you have: the card
            knows only the gaps and categories that they show.
        features: The same rows as the model takes them, which for a pipeline may be the records.
        scores: Your probabilities of a rejection for these rows. Default: those of `predict_proba`, or of a booster's
            plain `predict`. Give them if you score with `iteration_range`, or with `missing` in a DMatrix.
        thresholds: Such as {"approveBelow": 0.1, "rejectAbove": 0.6}, or (0.1, 0.6). If the earlier card has some, a
            changed model votes only after `pq rehearse --save`, unless you give new ones or "keep".
        reject: The class that means "reject". Default: your earlier choice, or else a name such as "fraud",
            or 1 unless that rejects most rows.
        each: A list in the kind's records, such as "transactions". The model then judges its items, and `records`
            are single items. Default: the earlier card's.

    Raises:
        PqError: If a validator would not give Python's scores. No file is written then.
    """
    path = Path(path)
    if not re.fullmatch(r"[a-z][a-z0-9._-]{0,31}|\*", kind):
        raise PqError("MODEL_ARGUMENT", 'The kind must be a short name in lower case, such as "loan".')
    earlier = earlier_card(path)
    card = earlier | {"kind": kind} | _each(each, kind) | _thresholds(thresholds)
    if "Threshold" in type(model).__name__ and "thresholds" not in card:
        message = f"A validator does not use the threshold of a {type(model).__name__}: give thresholds=."
        raise PqError("MODEL_ARGUMENT", message)
    records = pd.json_normalize(records) if isinstance(records, list) else _table(records)
    records = pd.DataFrame(records).reset_index(drop=True)
    with warnings.catch_warnings():
        # The libraries warn of the rows and exports that are tried here.
        warnings.simplefilter("ignore")
        found, p, calibration = _calibrated(unwrapped(model), records, _table(features), scores, path)
    classes = np.asarray(getattr(unwrapped(model), "classes_", [0, 1])).tolist()
    rejected, card["_classes"] = rejected_class(classes, reject, None if scores is None else found.scored_class, card)
    card |= found.entries | {"output": found.entries.get("output", {}) | {"rejectClasses": [rejected]}}
    read = _read_fields(found)
    p = p if rejected == found.scored_class else 1 - p
    if scores is None and "inferred" in card["_classes"]:
        require_minority(classes, rejected, p)
    stale = stale_entries(is_same_model(path, found.export.content, earlier, card), earlier, thresholds)
    # The remark tells a calibration that Python's model had from one that was added to the card.
    was_own = card.pop("_calibration", None) == "from Python"
    card = without(card, [*stale, *(["calibration"] if was_own else [])])
    notes = [stale_warning(name) for name in stale if name != "calibration" or not (was_own or calibration)]
    errors = np.zeros(len(p))
    if calibration is not None:
        calibration = calibration if rejected == 1 else for_other_class(calibration)
        card |= {"calibration": calibration, "_calibration": "from Python"}
        errors = errors if found.library == "lightgbm" else rounding_errors(calibration, p)
    if errors.max() > CLOSE:
        notes.append(f"At the steps of its calibration, the saved model may differ from Python by {errors.max():.1g}.")
    sample = sample_of(
        read, p, found.library in TREE_LIBRARIES, (errors <= EXACT) & _is_spelt_in_tables(found)[: len(p)]
    )
    write_files(path, found.export.content, card, sample)
    for warning in dict.fromkeys([*notes, *_warnings(found)]):
        warnings.warn(warning, stacklevel=2)


def _calibrated(
    model: Any, records: pd.DataFrame, features: Any, scores: Any, path: Path
) -> tuple[Conversion, Array, dict[str, Any] | None]:
    """As `_saved`, with the card's calibration of class 1 if the model has one. The scores are those before it."""
    inner = uncalibrated(model)
    if inner is None:
        return *_saved(model, records, features, scores, path), None
    try:
        found, before = _saved(inner, records, features, None, path)
        features = _in_order(inner, features)
        after = _scores(model, features, None)
        calibration = calibration_of(model, before, after)
    except PqError:
        # ONNX can hold some calibrated models of scikit-learn whole.
        if library_of(final_step(inner)) != "sklearn":
            raise
        return *_saved(model, records, features, scores, path), None
    given = _scores(model, features, scores)
    for side, own, p in ((1, after, before), (0, 1 - after, 1 - before)):
        if np.abs(given - own).max() <= CLOSE:
            return replace(found, scored_class=side), p, calibration
    raise PqError("MODEL_SCORES", "scores must be this model's unrounded probabilities for these rows.")


def _saved(model: Any, records: pd.DataFrame, features: Any, scores: Any, path: Path) -> tuple[Conversion, Array]:
    """The model as a validator gets it, and Python's scores."""
    if library_of(final_step(model)) not in TREE_LIBRARIES and path.suffix == ".json":
        raise PqError("MODEL_ARGUMENT", f"This model is saved as ONNX: name its file {path.with_suffix('.onnx')}.")
    features = _in_order(model, features)
    if not 0 < len(records) == features.shape[0]:
        message = f"records has {len(records)} rows, and features has {features.shape[0]}."
        raise PqError("MODEL_ARGUMENT", f"{message} Give the same rows, such as records=raw.loc[X.index].")
    p = _scores(model, features, scores)
    closed = closed_columns(model, features)
    records, features = with_all_categories(model, records, features)
    # A card would look up the text of a list, and a validator abstains on a list in that place.
    fields = list(_fields(records.drop(columns=list_columns(records), errors="ignore")))
    for field in fields:
        field.is_closed = field.name in closed
    return _converted(model, features, with_amounts(fields), p, path.suffix), p


def _read_fields(found: Conversion) -> list[Field]:
    """Raises `PqError` if the rows do not show which fields the model reads."""
    if not found.read:
        raise PqError("MODEL_UNSUPPORTED", "The model gives all records the same score: train it on more rows.")
    for feature in found.read:
        name = feature.field.name
        if feature.twin:
            message = f"{name} and {feature.twin} are equal in all rows, so the model may read either."
            raise PqError("MODEL_COLUMN", f"{message} Name the columns after their fields, or drop one from records.")
        if feature.partner:
            raise PqError(
                "MODEL_COLUMN",
                f"A column may compare {name} with {feature.partner}, which is the same in all rows. If it does, write "
                f'its expression under "fields" in the file of windows. If not, drop {feature.partner} from records.',
            )
    return list({feature.field.name: feature.field for feature in found.read}.values())


def _is_spelt_in_tables(found: Conversion) -> Array:
    """False for a row with a text that a validator would trim in the sample, because the card lacks that category."""
    known: dict[Field, set[Any]] = {}
    for feature in found.read:
        for keys in [feature.categories, *(table["keys"] for table in (feature.table or {}).values())]:
            if keys and feature.field.is_text:
                known.setdefault(feature.field, set()).update(keys)
    is_kept = np.ones(len(found.read[0].field.places), bool)
    for field, keys in known.items():
        is_kept &= np.array([*(key in keys or key == key.strip() for key in field.keys), True])[field.places]
    return is_kept


def _each(given: Any, kind: str) -> dict[str, Any]:
    if given is not None and not (isinstance(given, str) and given and kind != "*"):
        raise PqError("MODEL_ARGUMENT", 'each names a list, and needs a kind: give kind="block", each="transactions".')
    return {} if given is None else {"each": given}


def _thresholds(given: Any) -> dict[str, Any]:
    if given is None or (isinstance(given, str) and given == "keep"):
        return {}
    try:
        low, high = (given["approveBelow"], given["rejectAbove"]) if isinstance(given, Mapping) else given
        is_valid = 0 <= low <= high <= 1
    except KeyError, TypeError, ValueError:
        is_valid = False
    if not is_valid:
        message = 'Give thresholds={"approveBelow": LOW, "rejectAbove": HIGH}, with 0 <= LOW <= HIGH <= 1.'
        raise PqError("MODEL_ARGUMENT", message)
    return {"thresholds": {"approveBelow": float(low), "rejectAbove": float(high)}}


def _table(given: Any) -> Any:
    table = given.to_pandas() if hasattr(given, "to_pandas") else np.array(given) if isinstance(given, list) else given
    if not hasattr(table, "ndim"):
        raise PqError("MODEL_ARGUMENT", f"Give a data frame or an array in place of the {type(given).__name__}.")
    return table


def _in_order(model: Any, features: Any) -> Any:
    """The columns of the training, if the frame has them all. LightGBM would take others by their places."""
    if not isinstance(features, pd.DataFrame):
        return features
    names = getattr(model, "feature_names_in_", getattr(model, "feature_names", None))
    if library_of(model) == "lightgbm" and hasattr(booster_of(model), "feature_name"):
        spaced = {str(name).replace(" ", "_"): name for name in features.columns}
        names = [spaced.get(name) for name in booster_of(model).feature_name()]
    return features[list(names)] if names is not None and set(names) <= set(features.columns) else features


def _scores(model: Any, features: Any, given: Any) -> Array:
    is_booster = type(model).__name__ == "Booster"
    if not library_of(final_step(model)) or not (is_booster or hasattr(model, "predict_proba")):
        message = f"{type(model).__name__} is no classifier of LightGBM, XGBoost, scikit-learn or CatBoost"
        raise PqError("MODEL_UNSUPPORTED", f"{message} with probabilities. docs/models.md says how to export others.")
    try:
        own = booster_scores(model, features) if is_booster else model.predict_proba(features.copy())
    except Exception as error:
        raise PqError("MODEL_ARGUMENT", f"The model must be fitted, and take the features: {error}") from error
    if np.shape(own)[1:] != (() if is_booster else (2,)):
        raise PqError("MODEL_UNSUPPORTED", "A validator approves or rejects: train a binary model, on two classes.")
    p = np.asarray(own if given is None else given, dtype=float)
    p = p[:, -1] if p.ndim == 2 else p
    if p.shape != (len(own),):
        raise PqError("MODEL_ARGUMENT", "scores must have one probability for each row of the records.")
    return p


def _fields(records: pd.DataFrame) -> Iterator[Field]:
    for name, cells in records.items():
        # The reader of tables trims names too.
        field = Field(str(name).strip(), cells)
        # One blank cell makes `read_csv` take a column of numbers as text.
        if field.is_text and len(field.keys) > MAX_NUMBER_KEYS and all(map(NUMBER.fullmatch, field.keys)):
            yield Field(field.name, pd.to_numeric(cells.astype(object), errors="coerce"), was_text=True)
        yield field


def _converted(model: Any, features: Any, fields: list[Field], scores: Array, suffix: str) -> Conversion:
    """The card takes as many steps of a pipeline as it can, and the export takes the others."""
    refusals = []
    for rest, table, names in splits(model, features):
        try:
            return convert(rest, table, names, fields, scores, suffix)
        except PqError as refusal:
            refusals.append(refusal)
    first, last = refusals[0], refusals[-1]
    if first.code != "MODEL_COLUMN" or last.message == first.message:
        raise first
    message = f"The whole pipeline cannot be exported: {last.message}\nNor can a card take its first steps: "
    raise PqError(first.code, message + first.message)


def _warnings(found: Conversion) -> Iterator[str]:
    if found.export.warning:
        yield found.export.warning
    if found.difference > EXACT:
        yield f"The saved model differs from Python by up to {found.difference:.1g}."
    for feature in found.read:
        field = feature.field
        if feature.doubt:
            yield feature.doubt
        if len(field.places) < FEW_ROWS and feature.text != field.path:
            yield "So few rows may not show how the columns were prepared, and scores can be wrong. Give all rows."
        if field.too_large.any() and "number(" not in feature.text:
            yield f"Clients must send a {field.name} beyond 2^53 as text. In the card, read it by number({field.path})."
        elif field.was_text:
            yield f"{field.name} is text in the records. Clients must send it as a number, or the model abstains."
        if field.is_decimal:
            yield (
                f'{field.name} is a Decimal, which the client sends as text. Give it "format": "decimal" in the '
                "schema, or send it as a float. Otherwise the model abstains."
            )
        if field.is_float16:
            yield f"{field.name} is float16 in the records, so clients' exact values can get other scores. Use float32."
        if (feature.table or feature.categories) and has_dates(field):
            yield (
                f"The model knows {field.name} only by the dates of the given rows, so it cannot judge a later date "
                'rightly. Compute the weekday or the month under "fields" in the file of windows, and train on that.'
            )
        if field.novelty > MAX_NOVELTY and any(
            table.keys() <= {"keys", "values"} for table in (feature.table or {}).values()
        ):
            is_amount = field.is_text and all(map(AMOUNT.fullmatch, field.keys))
            advice = f" If it is an amount, use number({field.path}) in the card instead." if is_amount else ""
            yield (
                f"About {field.novelty:.0%} of new records will have a {field.name} that no given row has, and the "
                f"model abstains on them. Give more rows, or train without this field.{advice}"
            )
