import hashlib
import json
import subprocess
import sys

import numpy as np
import pandas as pd
import pytest
from lightgbm import LGBMClassifier, LGBMRegressor
from sklearn.linear_model import LogisticRegression
from xgboost import XGBClassifier

from photon_quasar import PqError, save_model


def trees(X, y):
    return LGBMClassifier(n_estimators=20, verbose=-1).fit(X, y)


@pytest.fixture
def save(tmp_path):
    def run(model, records, features, **options):
        save_model(model, tmp_path / "model", **{"kind": "loan", "records": records, "features": features} | options)
        return json.loads((tmp_path / "model.json").read_text())

    return run


@pytest.mark.parametrize(
    "made",
    [
        lambda raw: raw.duration / raw.age,
        lambda raw: np.sin(raw.duration),
        lambda raw: raw.duration.rank(),
        lambda raw: raw.duration >= raw.duration.max(),
        lambda raw: raw.balance.fillna(raw.groupby("marital").balance.transform("median")),
        lambda raw: pd.to_datetime(raw.day).dt.dayofweek,
        lambda raw: raw.age.where(raw.index != 2900, 17),
    ],
)
def test_an_unexplained_column_is_refused_by_name_and_nothing_is_written(made, table, save, tmp_path):
    raw, y = table
    raw = raw.assign(ref=[f"P-{i}" for i in raw.index], day=[f"2024-01-{10 + i % 20}" for i in raw.index])
    X = raw[["age"]].assign(mystery=made(raw))
    with pytest.raises(PqError, match="columns: mystery") as refusal:
        save(trees(X, y), raw, X)
    assert refusal.value.code == "MODEL_COLUMN"
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize(
    ("change", "code"),
    [
        (lambda X, y: {"records": X[1:]}, "MODEL_ARGUMENT"),
        (lambda X, y: {"records": X[::-1]}, "MODEL_COLUMN"),
        (lambda X, y: {"features": None}, "MODEL_ARGUMENT"),
        (lambda X, y: {"kind": "Loan"}, "MODEL_ARGUMENT"),
        (lambda X, y: {"thresholds": (0.6, 0.2)}, "MODEL_ARGUMENT"),
        (lambda X, y: {"scores": y}, "MODEL_SCORES"),
        (lambda X, y: {"model": LGBMClassifier()}, "MODEL_ARGUMENT"),
        (lambda X, y: {"model": XGBClassifier()}, "MODEL_ARGUMENT"),
        (lambda X, y: {"model": trees(X, X.age % 3)}, "MODEL_UNSUPPORTED"),
        (lambda X, y: {"model": LGBMRegressor(verbose=-1).fit(X, y).booster_}, "MODEL_UNSUPPORTED"),
        (lambda X, y: {"model": trees(X, y + 1)}, "MODEL_CLASSES"),
    ],
)
def test_a_wrong_call_has_a_code_and_keeps_the_earlier_files(change, code, table, save, tmp_path):
    X = table[0][["age", "duration"]]
    y = table[1]
    call = {"model": trees(X, y), "records": X, "features": X}
    save(**call)
    before = {file: file.read_bytes() for file in tmp_path.iterdir()}
    with pytest.raises(PqError) as refusal:
        save(**call | change(X, y))
    assert refusal.value.code == code
    assert {file: file.read_bytes() for file in tmp_path.iterdir()} == before


def test_a_second_call_keeps_the_entries_of_the_user(table, save, tmp_path, pq):
    raw, y = table
    X = raw[["duration"]].assign(job=raw.job.factorize()[0])
    card = save(XGBClassifier(n_estimators=5).fit(X, y), raw, X, thresholds=(0.1, 0.6))
    own = {"notes": "für uns", "output": {"rejectClasses": [0]}}
    (tmp_path / "model.json").write_text(json.dumps(card | own | {"sha256": "0" * 64}))
    card = save(trees(raw[["age"]], y), raw, raw[["age"]], thresholds="keep")
    assert card == own | {
        "kind": "loan",
        "_classes": {"labels": [0, 1]},
        "input": ["age"],
        "thresholds": {"approveBelow": 0.1, "rejectAbove": 0.6},
        "sha256": hashlib.sha256((tmp_path / "model").read_bytes()).hexdigest(),
    }
    assert "rows agree" in pq("model", "check", "model").stdout


def test_the_sample_has_gaps_and_only_the_fields_that_the_model_reads(table, save, tmp_path):
    raw, y = table
    raw = raw.assign(branch=7, age=raw.age.mask(raw.index == 2999))
    X = raw[["age", "duration", "branch"]]
    save(trees(X, y), raw, X)
    sample = pd.read_csv(tmp_path / "model.sample.csv")
    assert list(sample) == ["age", "duration", "python_p"]
    assert sample.age.isna().sum() == 1
    assert len(sample) <= 101


def test_a_model_abstains_where_the_rows_do_not_show_what_python_does(table, save, validator_scores):
    raw, y = table
    X = pd.get_dummies(raw[["job", "marital"]].fillna("student"))
    X = X.assign(housing=raw.housing == "yes", duration=np.log1p(raw.duration))
    save(LogisticRegression().fit(X, y), raw, X)
    changes = [{}, {"job": "unknown"}, {"marital": None}, {"job": "Student"}, {"housing": "Yes"}, {"duration": -5}]
    scores = validator_scores("model", pd.concat([raw[:1].assign(**change) for change in changes]))
    assert np.isnan(scores).tolist() == [False, True, True, True, True, True]


@pytest.mark.parametrize("fit", [trees, LogisticRegression().fit])
@pytest.mark.parametrize(("names", "reject"), [(["ok", "fraud"], None), (["Paid", "Lost"], "Lost")])
def test_the_first_class_can_mean_reject(fit, names, reject, table, save, validator_scores):
    raw, y = table
    X = raw[["age", "duration"]]
    model = fit(X, np.take(names, y))
    save(model, raw, X, reject=reject)
    np.testing.assert_allclose(validator_scores("model", raw), model.predict_proba(X)[:, 0], atol=1e-5)


@pytest.mark.parametrize("is_named", [True, False])
def test_names_and_categories_may_have_any_characters(is_named, table, save, validator_scores):
    raw, y = table
    odd = ["Bachelor's", "a, (b", " padded", "NA", "007", "7.0", 'Zürich "1"', "True", "=1+1", "two\nlines"]
    raw = pd.DataFrame(
        {
            "owner's school": np.take(odd, raw.age % len(odd)),
            "length(s)": raw.duration,
            "sum, net": raw.balance,
            "emp.var.rate": raw.pdays.astype("Int64").mask(raw.age < 20),
            "flag": (raw.housing == "yes").astype(object).mask(raw.age > 85),
            "zip": np.take(["01067", "80331", "1067"], raw.age % 3),
        }
    )
    X = pd.get_dummies(raw).astype(float).fillna(0)
    X = X if is_named else X.to_numpy()
    model = XGBClassifier(n_estimators=30).fit(X, y)
    save(model, raw, X)
    np.testing.assert_allclose(validator_scores("model", raw), model.predict_proba(X)[:, 1], atol=1e-5)


@pytest.mark.parametrize(
    "model", [LGBMClassifier(verbose=-1), XGBClassifier(enable_categorical=True, tree_method="hist")]
)
def test_trees_keep_the_categories_and_the_order_of_their_training(model, table, save, validator_scores):
    raw, y = table
    X = raw[["job", "duration"]].astype({"job": "category"})
    given = raw[raw.job != "admin."]
    save(model.fit(X, y), given, given[["duration", "job"]].astype({"job": "category"}))
    np.testing.assert_allclose(validator_scores("model", raw), model.predict_proba(X)[:, 1], atol=1e-5)


def test_the_example_of_pq_model_check_has_categories_that_the_model_knows(table, save, pq):
    raw, y = table
    raw = raw.assign(branch=raw.campaign**3 + 100)
    X = pd.get_dummies(raw[["marital"]]).assign(branch=raw.branch.factorize()[0], job=raw.job.factorize()[0])
    save(trees(X, y), raw, X)
    example = json.loads(pq("model", "check", "model", "--json").stdout)["example"]
    assert example["reject"] is not None
    assert all(value in set(raw[name]) for name, value in example["data"].items())


def test_a_second_call_keeps_only_a_class_that_the_user_chose_for_the_same_labels(table, save):
    raw, y = table
    X = raw[["age", "duration"]]
    assert save(trees(X, np.take(["ok", "fraud"], y)), raw, X)["output"] == {"rejectClasses": [0]}
    assert save(trees(X, y), raw, X)["output"] == {"rejectClasses": [1]}
    save(trees(X, y), raw, X, reject=0)
    assert save(trees(X, y), raw, X)["output"] == {"rejectClasses": [0]}
    assert save(trees(X, np.take(["no", "yes"], y)), raw, X)["output"] == {"rejectClasses": [1]}


def test_a_field_that_never_changes_explains_a_nameless_column(table, save, validator_scores):
    raw, y = table
    raw = raw[["age", "campaign"]].assign(branch=7)
    X = raw.to_numpy() / 10
    model = LogisticRegression(fit_intercept=False).fit(X, y)
    save(model, raw, X)
    scores = validator_scores("model", raw[:2].assign(branch=[7, 8]))
    np.testing.assert_allclose(scores, [model.predict_proba(X)[0, 1], np.nan], atol=1e-5)


def test_rows_that_leave_the_preparation_open_are_reported(table, save):
    raw, y = table
    X = raw[["age"]].assign(seen=raw.pdays > 0)
    with pytest.warns(UserWarning, match="seen from outcome, but pdays"):
        save(trees(X, y), raw.assign(outcome=raw.marital.where(X.seen, "none")), X)
    with pytest.raises(PqError, match="age and years are equal"):
        save(trees(X.to_numpy(float), y), raw.assign(years=raw.age), X.to_numpy(float))
    with pytest.warns(UserWarning, match="few rows"):
        save(trees(X, y), raw[:50], X[:50])


def test_a_prepared_count_that_shows_two_values_abstains_on_a_third(table, save, validator_scores):
    raw, y = table
    raw = raw[["age", "duration"]].assign(failures=np.where(raw.index == 0, 4, raw.campaign // 5))
    X = raw.assign(failures=np.log1p(raw.failures)).to_numpy() / 3 - 1
    save(LogisticRegression().fit(X, y), raw[1:], X[1:])
    assert np.isnan(validator_scores("model", raw[:1])).all()


def test_bins_of_pandas_hold_up_to_edges_that_no_row_shows(table, save, validator_scores):
    raw, y = table
    raw = raw[["duration"]].astype(float)
    raw.iloc[:4, 0] = [100.24, 100.25, 100.26, -5]
    X = pd.get_dummies(raw.assign(duration=pd.cut(raw.duration, [0, 100.25, 300, np.inf])))
    model = LogisticRegression().fit(X, y)
    save(model, raw[4:], X[4:], reject=1)
    np.testing.assert_allclose(validator_scores("model", raw[:4]), model.predict_proba(X[:4])[:, 1], atol=1e-5)


def test_a_number_that_the_records_have_as_text_gets_a_warning(table, save):
    raw, y = table
    X = raw[["balance", "age"]]
    with pytest.warns(UserWarning, match="balance is text"):
        save(trees(X, y), raw.assign(balance=raw.balance.map(str, na_action="ignore").fillna(" ")), X)


def test_importing_the_package_loads_no_library_of_models():
    loaded = subprocess.check_output(
        [sys.executable, "-c", "import sys, photon_quasar; print(*sys.modules)"], text=True
    )
    assert not {"lightgbm", "xgboost", "sklearn", "catboost", "onnxruntime"} & set(loaded.split())


def test_each_makes_a_judge_of_lists_and_stays_in_the_card(table, save, pq):
    raw, y = table
    X = raw[["age", "duration"]]
    model = trees(X, y)
    save(model, X, X, kind="block", each="transactions")
    assert save(model, X, X, kind="block")["each"] == "transactions"
    assert "each item of transactions" in pq("model", "check", "model").stdout
    for wrong in ({"kind": "*", "each": "transactions"}, {"each": ""}, {"each": True}):
        with pytest.raises(PqError) as refusal:
            save(model, X, X, **wrong)
        assert refusal.value.code == "MODEL_ARGUMENT"


@pytest.mark.filterwarnings("error::UserWarning")
@pytest.mark.parametrize(("spell", "each"), [(hex, "transactions"), (hex, None), (str, None), (float, None)])
def test_wei_are_read_as_numbers_also_in_new_records(spell, each, save, validator_scores):
    wei = pd.DataFrame({"value": np.random.default_rng(0).lognormal(41, 2, 300).round()})
    wei.loc[::20] = np.nan
    raw = wei.map(lambda value: spell(int(value)), na_action="ignore")
    X = np.log1p(wei / 1e18) if each else wei
    model = trees(X, wei.value > 1e18)
    assert "number(value)" in save(model, raw[:200], X[:200], each=each)["input"][0]
    sent = wei.dropna().map(lambda value: hex(int(value)))
    assert validator_scores("model", sent) == pytest.approx(model.predict_proba(X.dropna())[:, 1], abs=1e-5)


@pytest.mark.parametrize("spell", [hex, str])
def test_amounts_get_number_and_few_codes_get_a_table(spell, save):
    X = pd.DataFrame({"gas": np.arange(200) % 40 * 1000, "type": np.arange(200) % 3})
    model = trees(X, X.gas * X.type > 20_000)
    assert save(model, X.map(spell), X)["input"] == ["number(gas)", "lookup(type, 'type')"]


def test_a_feature_from_a_list_is_refused_with_advice(table, save):
    raw, y = table
    records = raw[["age"]].assign(items=[["tv"] * (seconds // 300) for seconds in raw.duration])
    X = raw[["age"]].assign(items=records["items"].map(len))
    with pytest.raises(PqError, match="a value from a list") as refusal:
        save(trees(X, y), records, X)
    assert refusal.value.code == "MODEL_COLUMN"
