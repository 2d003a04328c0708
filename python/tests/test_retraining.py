"""A second training, wrapped models, and columns that the rows do not explain."""

import io
import json
import warnings
from decimal import Decimal

import numpy as np
import pandas as pd
import pytest
from lightgbm import LGBMClassifier
from sklearn.calibration import CalibratedClassifierCV
from sklearn.ensemble import RandomForestClassifier, VotingClassifier
from sklearn.frozen import FrozenEstimator
from sklearn.model_selection import FixedThresholdClassifier, TunedThresholdClassifierCV
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler
from xgboost import XGBClassifier

from photon_quasar import PqError, save_model

ROWS = 2400
RANDOM = np.random.default_rng(7)
DAYS = pd.Timestamp("2026-01-05") + pd.to_timedelta(np.arange(ROWS) * 500, "min")
RAW = pd.DataFrame(
    {
        "time": DAYS.strftime("%Y-%m-%dT%H:%M:%SZ"),
        "amount": RANDOM.gamma(2, 80, ROWS).round(2),
        "income": RANDOM.gamma(6, 30, ROWS).round(2),
        "country": RANDOM.choice(["AA", "BB", "XX"], ROWS, p=[0.75, 0.15, 0.1]),
    }
)
X = RAW[["amount", "income"]]
NOISE = RANDOM.random(ROWS)
Y = (np.where(RAW.income > 210, 0.3, 0.02) > NOISE).astype(int)


def lgbm(**options):
    return LGBMClassifier(n_estimators=30, num_leaves=4, verbose=-1, **options)


def xgb():
    return XGBClassifier(n_estimators=20, max_depth=3)


@pytest.fixture
def save(tmp_path):
    """Returns the card, and the warnings as one text."""

    def run(model, records=RAW, features=X, **options):
        with warnings.catch_warnings(record=True) as caught:
            warnings.simplefilter("always")
            save_model(model, tmp_path / "model", kind="pay", records=records, features=features, **options)
        return json.loads((tmp_path / "model.json").read_text()), " ".join(str(each.message) for each in caught)

    return run


def trained_on(column, name="signal"):
    features = pd.DataFrame({"amount": RAW.amount, name: column}).astype(float)
    return lgbm().fit(features, np.where(features[name] > features[name].mean(), 0.7, 0.02) > NOISE), features


@pytest.mark.parametrize("change", ["model", "class", "file", None])
def test_entries_that_were_fitted_stay_only_with_their_model(change, save, tmp_path):
    model = lgbm(class_weight="balanced").fit(X, Y)
    fitted = {"calibration": {"method": "platt", "a": 0.9, "b": -3}, "metrics": {"brier": 0.1}, "reference": {}}
    (tmp_path / "model.json").write_text(json.dumps(save(model)[0] | fitted | {"notes": "ours"}))
    if change == "file":
        (tmp_path / "model").unlink()
    card, said = save(lgbm().fit(X, Y) if change == "model" else model, reject=0 if change == "class" else None)
    assert card["notes"] == "ours"
    for name in fitted:
        assert (name in card) == (change is None)
        assert (name in said) == (change is not None)


def test_a_changed_model_is_saved_without_the_old_thresholds(save, tmp_path):
    chosen = {"approveBelow": 0.12, "rejectAbove": 0.4}
    model, changed = lgbm().fit(X, Y), lgbm(class_weight="balanced").fit(X, Y)
    save(model, thresholds=(0.12, 0.4))
    assert save(model)[0]["thresholds"] == chosen
    assert save(changed, thresholds="keep")[0]["thresholds"] == chosen
    before = (tmp_path / "model").read_bytes()
    card, said = save(model)
    assert card["thresholds"] == "unchosen"
    assert "pq rehearse --save" in said
    assert (tmp_path / "model").read_bytes() != before
    assert save(model)[0]["thresholds"] == "unchosen"
    assert save(changed, thresholds="keep")[0]["thresholds"] == "unchosen"
    assert save(model, thresholds=(0.2, 0.5))[0]["thresholds"]["approveBelow"] == 0.2


def calibrated(model, method="sigmoid"):
    return CalibratedClassifierCV(model, method=method, cv=2, ensemble=False)


WRAPPED = {
    **{
        f"LightGBM, {each}": lambda each=each: calibrated(lgbm(), each)
        for each in ("sigmoid", "isotonic", "temperature")
    },
    **{
        f"XGBoost, {each}": lambda each=each: calibrated(xgb(), each) for each in ("sigmoid", "isotonic", "temperature")
    },
    "a calibrated pipeline": lambda: calibrated(make_pipeline(StandardScaler(), lgbm())),
    "a pipeline that ends with a calibration": lambda: make_pipeline(StandardScaler(), calibrated(lgbm())),
    "a frozen forest": lambda: CalibratedClassifierCV(
        FrozenEstimator(RandomForestClassifier(10, max_depth=3).fit(X, Y))
    ),
    "a forest with unanimous trees": lambda: calibrated(RandomForestClassifier(10, random_state=0)),
    "an ensemble of calibrated forests with unanimous trees": lambda: CalibratedClassifierCV(
        RandomForestClassifier(10, random_state=0), cv=2
    ),
    "frozen": lambda: FrozenEstimator(lgbm().fit(X, Y)),
    "a tuned threshold": lambda: TunedThresholdClassifierCV(lgbm(), cv=2),
    "a fixed threshold": lambda: FixedThresholdClassifier(FrozenEstimator(xgb().fit(X, Y)), threshold=0.2),
}


@pytest.mark.parametrize(("name", "reject"), [(name, i % 2) for i, name in enumerate(WRAPPED)])
def test_a_wrapped_model_gives_the_scores_of_python(name, reject, save, validator_scores):
    model = WRAPPED[name]().fit(X[:1800], Y[:1800])
    if "threshold" in name:
        with pytest.raises(PqError, match=r"^MODEL_ARGUMENT.*thresholds="):
            save(model, RAW[:1800], X[:1800], reject=reject)
    said = save(model, RAW[:1800], X[:1800], reject=reject, thresholds=(0.2, 0.5))[1]
    expected = model.predict_proba(X[1800:])[:, reject]
    np.testing.assert_allclose(validator_scores("model", RAW[1800:]), expected, atol=1e-3 if "steps" in said else 1e-4)


def test_the_calibration_of_python_goes_with_its_wrapper(save):
    model = lgbm().fit(X, Y)
    assert "calibration" in save(CalibratedClassifierCV(FrozenEstimator(model)).fit(X, Y))[0]
    card, said = save(model)
    assert "calibration" not in card
    assert said == ""


@pytest.mark.parametrize(
    ("model", "advice"),
    [
        (CalibratedClassifierCV(lgbm(), cv=2), "pq model calibrate"),
        (VotingClassifier([("a", lgbm()), ("b", xgb())], voting="soft"), "the setting models"),
    ],
)
def test_a_refused_ensemble_gets_advice(model, advice, save):
    with pytest.raises(PqError, match=advice):
        save(model.fit(X, Y))


@pytest.mark.parametrize(("name", "is_open"), [("risky", False), ("country_listed", False), ("is_xx", True)])
def test_only_a_column_with_the_name_of_its_category_takes_new_ones(name, is_open, save, validator_scores):
    model, features = trained_on(RAW.country.isin(["XX", "YY"]), name)
    save(model, RAW, features)
    known, new = validator_scores("model", RAW[:2].assign(country=["BB", "YY"]))
    assert not np.isnan(known)
    assert np.isnan(new) != is_open


def test_a_column_that_may_compare_with_a_constant_field_is_not_guessed(save):
    model, features = trained_on(RAW.country != "AA")
    with pytest.raises(PqError, match="compare country with home"):
        save(model, RAW.assign(home="AA"), features)
    assert save(model, RAW.assign(currency="EUR", year=2026), features)[1] == ""
    for column in (RAW.income > 200, RAW.income / 200, RAW.income - 200):
        model, features = trained_on(column)
        assert "limit is the same in all rows" in save(model, RAW.assign(limit=200), features)[1]


@pytest.mark.parametrize("form", ["%d-%m-%Y", "%b-%Y", "%d-%b-%Y", "%b-%y", "%B %d, %Y"])
def test_a_table_of_dates_gets_a_warning_or_a_refusal(form, save):
    model, features = trained_on(DAYS.month, "booked_month")
    assert "later date" in save(model, RAW.assign(booked=DAYS.strftime(form)), features)[1]


@pytest.mark.parametrize("texts", [["1-5", "6-10"], ["36 months", "60 months"], ["may", "jun"], ["A11", "A12"]])
def test_other_texts_are_not_taken_for_dates(texts, save):
    codes = (RAW.income > 200).astype(int)
    model, features = trained_on(codes, "term")
    assert save(model, RAW.assign(term=np.array(texts)[codes]), features)[1] == ""


def test_float16_and_decimal_are_named(save):
    half = X.astype("float16")
    model = lgbm().fit(half, Y)
    with pytest.raises(PqError, match="float16.*float32"):
        save(model, RAW, half)
    assert "float16" in save(model, half, half)[1]
    assert "Decimal" in save(lgbm().fit(X, Y), RAW.assign(income=RAW.income.astype(str).map(Decimal)))[1]


def test_a_ratio_and_an_hour_are_saved_as_computed_fields(save, pq, tmp_path):
    model, features = trained_on(RAW.amount / RAW.income * DAYS.hour)
    with pytest.raises(PqError, match='"fields"'):
        save(model, RAW, features)
    fields = {"signal": "amount / income * timestamp(time).getHours()"}
    (tmp_path / "fields.json").write_text(json.dumps({"kind": "pay", "fields": fields}))
    RAW.assign(python_p=model.predict_proba(features)[:, 1]).to_csv(tmp_path / "raw.csv", index=False)
    printed = pq("model", "features", "raw.csv", "--windows", "fields.json").stdout
    records = pd.read_csv(io.StringIO(printed))
    assert records.signal.equals(features.signal)
    save(model, records, features)
    pq("model", "score", "model", "raw.csv", "--windows", "fields.json", "--expect", "python_p")
