"""A validator treats a new category as Python does, and the worse reading of another spelling counts."""

import io
import stat
import subprocess

import numpy as np
import pandas as pd
import pytest
from lightgbm import LGBMClassifier
from sklearn.compose import make_column_transformer
from sklearn.linear_model import LogisticRegression
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import OneHotEncoder, OrdinalEncoder
from validator import PQ
from xgboost import XGBClassifier

from photon_quasar import PqError, save_model

TOWNS = ["Köln", "Leeds", "York"]


def payments(towns=TOWNS, count=600):
    """Payments in the first town are bad from a lower amount on."""
    random = np.random.default_rng(1)
    table = pd.DataFrame({"amount": random.gamma(2, 50, count).round(2), "town": random.choice(towns, count)})
    return table, table.amount > np.where(table.town == towns[0], 100, 250)


def encoded(encoder):
    columns = make_column_transformer((encoder, ["town"]), remainder="passthrough")
    return make_pipeline(columns, LogisticRegression(max_iter=500))


def pq(*words):
    done = subprocess.run([*PQ, *words], capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def scores(path, towns, amount=180):
    rows = path.with_name("rows.jsonl")
    pd.DataFrame({"amount": amount, "town": towns}).to_json(rows, orient="records", lines=True)
    return pd.read_csv(io.StringIO(pq("model", "score", path, rows)))


@pytest.mark.parametrize(
    ("model", "name", "takes_new"),
    [
        (LGBMClassifier(n_estimators=40, verbose=-1), "model.txt", True),
        (XGBClassifier(n_estimators=20, enable_categorical=True), "model.json", False),
        (XGBClassifier(n_estimators=20, enable_categorical=True), "model.ubj", False),
        (encoded(OneHotEncoder(handle_unknown="ignore")), "model.onnx", True),
        (encoded(OneHotEncoder()), "model.onnx", False),
        (encoded(OneHotEncoder(drop="first")), "model.onnx", False),
    ],
)
def test_a_new_category_is_scored_exactly_if_python_scores_it(model, name, takes_new, tmp_path):
    table, bad = payments()
    features = table if name == "model.onnx" else table.astype({"town": "category"})
    save_model(model.fit(features, bad), tmp_path / name, kind="pay", records=table, features=features)
    found = scores(tmp_path / name, ["Köln", "Bath", "KOLN"])
    new = pd.DataFrame({"amount": [180.0], "town": ["Bath"]}).astype({"town": features.town.dtype.name})
    if takes_new:
        assert found.p[1] == pytest.approx(model.predict_proba(new)[0, 1], abs=1e-4)
        assert found.p[2] == max(found.p[:2])
    else:
        with pytest.raises(ValueError, match="categor"):
            model.predict_proba(new)
        assert found.p[1:].isna().all()
    assert found.verdict[0] == "REJECT"
    assert found.verdict[2] != "APPROVE"
    rule = "is scored" if takes_new else "has no score, so the model abstains"
    assert f"A new one {rule}: town" in pq("model", "check", tmp_path / name)


@pytest.mark.parametrize("encoder", [OneHotEncoder(), OrdinalEncoder()])
def test_a_new_number_gets_no_score_if_its_encoder_refuses_it(encoder, tmp_path):
    table, bad = payments([1, 2, 3])
    model = encoded(encoder).fit(table, bad)
    save_model(model, tmp_path / "model.onnx", kind="pay", records=table, features=table)
    assert scores(tmp_path / "model.onnx", [1, 3, 4]).p.isna().tolist() == [False, False, True]


def test_the_own_file_of_xgboost_has_its_categories(tmp_path):
    table, bad = payments()
    features = table.astype({"town": "category"})
    model = XGBClassifier(n_estimators=5, enable_categorical=True).fit(features, bad)
    model.save_model(tmp_path / "own.json")
    wanted = model.predict_proba(pd.DataFrame({"amount": 180.0, "town": pd.Categorical(TOWNS)}))[:, 1]
    assert scores(tmp_path / "own.json", TOWNS).p.tolist() == pytest.approx(wanted, abs=1e-5)


@pytest.mark.parametrize("way", ["rare values", "own dummies", "later rows"])
def test_typed_values_give_a_model_that_its_sample_accepts(way, tmp_path):
    common = [f"Town {n}" for n in range(12)]
    clean, bad = payments(common, 1200)
    rare = [f"{town} " for town in common * 6] + [town.lower() for town in common] + [f"V{n}" for n in range(500)]
    table = clean.assign(town=[*rare, *clean.town[len(rare) :]])
    if way == "rare values":
        features, model = table, encoded(OneHotEncoder(min_frequency=10, handle_unknown="ignore")).fit(table, bad)
    elif way == "own dummies":
        features = table[["amount"]].assign(**{f"town_{town}": (table.town == town) * 1.0 for town in common})
        model = LogisticRegression(max_iter=500).fit(features, bad)
    else:
        model = LGBMClassifier(n_estimators=40, verbose=-1).fit(clean.astype({"town": "category"}), bad)
        features = table.astype({"town": "category"})
    path = tmp_path / ("model.txt" if way == "later rows" else "model.onnx")
    save_model(model, path, kind="pay", records=table, features=features)
    assert "rows agree" in pq("model", "check", path)


def test_a_typo_in_training_does_not_stop_the_clean_value(tmp_path):
    table, bad = payments(["Leeds", "York"])
    table.loc[0, "town"] = "Hull "
    model = encoded(OneHotEncoder(handle_unknown="ignore")).fit(table, bad)
    save_model(model, tmp_path / "model.onnx", kind="pay", records=table, features=table)
    assert set(scores(tmp_path / "model.onnx", ["Hull", "Bath", "york"], 20).verdict) == {"APPROVE"}


def test_a_class_that_rejects_most_rows_is_not_assumed_and_the_advice_stops_bad_records(tmp_path):
    table, bad = payments()
    features = table.astype({"town": "category"})
    model = LGBMClassifier(n_estimators=60, verbose=-1).fit(features, (~bad).astype(int))
    call = {"path": tmp_path / "model.txt", "kind": "pay", "records": table, "features": features}
    with pytest.raises(PqError, match="If it marks the good records, give reject=0") as refusal:
        save_model(model, **call)
    assert refusal.value.code == "MODEL_CLASSES"
    assert list(tmp_path.iterdir()) == []
    save_model(model, **call, reject=0)
    assert scores(call["path"], ["Köln", "York"]).verdict.tolist() == ["REJECT", "APPROVE"]
    assert stat.S_IMODE((tmp_path / "model.txt.sample.csv").stat().st_mode) == 0o600
