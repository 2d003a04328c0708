"""Pipelines whose steps only an export can repeat: vectorizers of texts, and components beside categories."""

import numpy as np
import pandas as pd
import pytest
from skl2onnx import to_onnx
from sklearn.compose import make_column_transformer
from sklearn.decomposition import PCA
from sklearn.feature_extraction.text import CountVectorizer, TfidfVectorizer
from sklearn.linear_model import LogisticRegression
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import OneHotEncoder

from photon_quasar import PqError, save_card, save_model

RANDOM = np.random.default_rng(1)
RAW = pd.DataFrame(RANDOM.normal(size=(300, 3)), columns=["a", "b", "c"])
RAW["note"] = [" ".join(RANDOM.choice(["Urgent", "rent", "gift", "wire", "today"], 4)) for _ in RAW.index]
RAW["memo"] = [" ".join(RANDOM.choice(["Überweisung", "café", "a", "gift,", "wire"], 4)) for _ in RAW.index]
RAW["channel"] = pd.Series(RANDOM.choice(["web", "shop"], len(RAW))).mask(RAW.index % 7 == 0)
BAD = RAW.note.str.contains("Urgent") ^ RAW.memo.str.contains("café") ^ RAW.channel.isna() | (RAW.a > 1.5)
COMPONENTS = (PCA(2), ["a", "b", "c"])


def trained(*steps):
    return make_pipeline(make_column_transformer(*steps), LogisticRegression()).fit(RAW, BAD)


@pytest.mark.parametrize(
    "steps",
    [
        [(TfidfVectorizer(), "note")],
        [(CountVectorizer(ngram_range=(1, 2)), "memo"), COMPONENTS],
        [COMPONENTS, (OneHotEncoder(), ["channel"])],
        [COMPONENTS, (OneHotEncoder(handle_unknown="ignore", drop="first"), ["channel"])],
    ],
)
def test_a_validator_gives_the_scores_of_the_whole_pipeline(steps, tmp_path, validator_scores):
    model = trained(*steps)
    save_model(model, tmp_path / "model.onnx", kind="payment", records=RAW, features=RAW, reject=True)
    later = RAW.assign(note=RAW.note + " unseen rent", memo="wire " + RAW.memo)
    np.testing.assert_allclose(validator_scores("model.onnx", later), model.predict_proba(later)[:, 1], atol=1e-5)


def test_an_export_with_a_vectorizer_gets_a_card_without_an_english_locale(tmp_path, validator_scores):
    notes = RAW[["note"]]
    model = make_pipeline(make_column_transformer((TfidfVectorizer(), "note")), LogisticRegression()).fit(notes, BAD)
    (tmp_path / "model.onnx").write_bytes(to_onnx(model, notes[:1], options={"zipmap": False}).SerializeToString())
    p = model.predict_proba(notes)[:, 1]
    save_card(tmp_path / "model.onnx", kind="payment", records=RAW, features=notes, scores=p)
    np.testing.assert_allclose(validator_scores("model.onnx", RAW), p, atol=1e-5)


def test_a_refusal_says_why_the_whole_pipeline_has_no_export(tmp_path):
    model = trained((TfidfVectorizer(strip_accents="unicode"), "memo"))
    with pytest.raises(PqError, match="strip_accents") as refusal:
        save_model(model, tmp_path / "model.onnx", kind="payment", records=RAW, features=RAW)
    assert refusal.value.code == "MODEL_COLUMN"
