"""Usual ways to prepare a table and to train on it. A validator must give Python's scores on rows that are new."""

import lightgbm
import numpy as np
import pandas as pd
import pytest
import xgboost
from catboost import CatBoostClassifier
from scipy.sparse import csr_matrix
from sklearn import ensemble, preprocessing
from sklearn.base import clone
from sklearn.calibration import CalibratedClassifierCV
from sklearn.compose import make_column_selector, make_column_transformer
from sklearn.decomposition import PCA
from sklearn.discriminant_analysis import LinearDiscriminantAnalysis
from sklearn.feature_selection import SelectKBest
from sklearn.impute import SimpleImputer
from sklearn.linear_model import LogisticRegression
from sklearn.model_selection import GridSearchCV
from sklearn.naive_bayes import GaussianNB
from sklearn.neural_network import MLPClassifier
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import MinMaxScaler, OneHotEncoder, OrdinalEncoder, RobustScaler, StandardScaler
from sklearn.svm import LinearSVC
from sklearn.tree import DecisionTreeClassifier

from photon_quasar import save_model

LIGHTGBM = lightgbm.LGBMClassifier(n_estimators=40, verbose=-1)
XGBOOST = xgboost.XGBClassifier(n_estimators=40, enable_categorical=True, tree_method="hist")
FOREST = ensemble.RandomForestClassifier(20, max_depth=10, random_state=0)
HISTOGRAMS = ensemble.HistGradientBoostingClassifier(max_iter=30, random_state=0)
LOGISTIC = LogisticRegression()


def texts(raw):
    return raw.select_dtypes(exclude="number").columns


def numbers(raw):
    return raw.select_dtypes("number")


def categories(raw):
    return raw.astype(dict.fromkeys(texts(raw), "category"))


def filled(raw):
    return raw.fillna(numbers(raw).median()).fillna(raw.mode().iloc[0])


def named_gaps(raw):
    return raw.fillna(dict.fromkeys(texts(raw), "missing")).fillna(numbers(raw).mean())


def dummies(raw):
    return pd.get_dummies(filled(raw))


def recoded(encode):
    return lambda raw: raw.assign(**{name: encode(raw[name]) for name in texts(raw)})


def scaled(scaler, prepare):
    return lambda raw: scaler.fit(prepare(raw)[::2]).transform(prepare(raw))


def logarithms(raw):
    return dummies(raw).assign(duration=np.log1p(raw.duration), balance=np.log1p(raw.balance.clip(lower=0)).fillna(0))


def pipeline(for_numbers, for_texts, *steps, **options):
    columns = make_column_transformer(
        (
            make_pipeline(SimpleImputer(add_indicator=for_numbers is None), for_numbers),
            make_column_selector(dtype_include="number"),
        ),
        (
            make_pipeline(SimpleImputer(strategy="most_frequent"), for_texts),
            make_column_selector(dtype_exclude="number"),
        ),
        **options,
    )
    return pd.DataFrame.copy, make_pipeline(columns, *steps)


labels = recoded(lambda cells: preprocessing.LabelEncoder().fit_transform(cells.fillna("nan")))
ONE_HOT = OneHotEncoder(handle_unknown="ignore")
ORDINAL = OrdinalEncoder(handle_unknown="use_encoded_value", unknown_value=-1)

RECIPES = {
    "LightGBM on categories": (categories, LIGHTGBM),
    "LightGBM on filled categories": (lambda raw: categories(named_gaps(raw)), LIGHTGBM),
    "LightGBM on a category of numbers": (lambda raw: categories(raw).astype({"campaign": "category"}), LIGHTGBM),
    "LightGBM on labels in float32": (lambda raw: labels(raw).astype("float32"), LIGHTGBM),
    "LightGBM on renamed codes": (lambda raw: labels(raw).rename(columns=lambda name: name[::-1]), LIGHTGBM),
    "LightGBM on frequencies": (recoded(lambda cells: cells.map(cells.value_counts())), LIGHTGBM),
    "LightGBM on scaled dummies": (scaled(StandardScaler(), dummies), LIGHTGBM),
    "LightGBM on logarithms from 0 to 1": (scaled(MinMaxScaler(), logarithms), LIGHTGBM),
    "LightGBM on bounds and a marker": (
        lambda raw: numbers(raw).assign(age=raw.age.clip(25, 70), pdays=raw.pdays.replace(-1, np.nan)),
        LIGHTGBM,
    ),
    "LightGBM on bins and thresholds": (
        lambda raw: numbers(raw).assign(age=pd.cut(raw.age, [0, 30, 60, 99], labels=False), long=raw.duration > 100),
        LIGHTGBM,
    ),
    "XGBoost on categories": (categories, XGBOOST),
    "XGBoost on an array of codes": (lambda raw: recoded(lambda cells: cells.factorize()[0])(raw).to_numpy(), XGBOOST),
    "XGBoost on dummies of gaps": (lambda raw: pd.get_dummies(raw, dummy_na=True, drop_first=True), XGBOOST),
    "XGBoost with a marker": (lambda raw: labels(raw).fillna(-999), clone(XGBOOST).set_params(missing=-999)),
    "XGBoost on a sparse matrix": (lambda raw: csr_matrix(dummies(raw).to_numpy(float)), XGBOOST),
    "XGBoost on scaled labels with gaps": (scaled(StandardScaler(), labels), XGBOOST),
    "XGBoost on robustly scaled logarithms": (scaled(RobustScaler(), logarithms), XGBOOST),
    "XGBoost scaled before float32": (lambda raw: scaled(StandardScaler(), dummies)(raw).astype("float32"), XGBOOST),
    "XGBoost scaled in float32": (scaled(StandardScaler(), lambda raw: dummies(raw).astype("float32")), XGBOOST),
    "XGBoost from 0 to 1 in float32": (scaled(MinMaxScaler(), lambda raw: dummies(raw).astype("float32")), XGBOOST),
    "a regression on scaled logarithms": (scaled(StandardScaler(), logarithms), LOGISTIC),
    "a regression on flags": (
        lambda raw: pd.get_dummies(named_gaps(raw)).assign(is_new=raw.pdays == -1, has_job=raw.job.notna()),
        LOGISTIC,
    ),
    "a calibrated regression": (scaled(StandardScaler(), dummies), CalibratedClassifierCV(LOGISTIC, cv=2)),
    "a calibrated forest": (dummies, CalibratedClassifierCV(FOREST, cv=2)),
    "a forest on scaled dummies": (scaled(StandardScaler(), dummies), FOREST),
    "a forest on gaps": (labels, FOREST),
    "a grid search of trees": (dummies, GridSearchCV(DecisionTreeClassifier(random_state=0), {"max_depth": [3, 6]})),
    "gradient boosting": (dummies, ensemble.GradientBoostingClassifier(n_estimators=20, random_state=0)),
    "AdaBoost": (dummies, ensemble.AdaBoostClassifier(n_estimators=10, random_state=0)),
    "histograms on scaled labels with gaps": (scaled(StandardScaler(), labels), HISTOGRAMS),
    "histograms on categories": (categories, HISTOGRAMS),
    "a soft vote": (dummies, ensemble.VotingClassifier([("a", FOREST), ("b", LOGISTIC)], voting="soft")),
    "a stack with a margin": (
        scaled(StandardScaler(), dummies),
        ensemble.StackingClassifier([("a", LOGISTIC), ("b", LinearSVC())], cv=2),
    ),
    "XGBoost on fitted powers": (scaled(preprocessing.PowerTransformer(), dummies), XGBOOST),
    "a regression on roots and squares": (
        scaled(StandardScaler(), lambda raw: dummies(raw).assign(age=raw.age**2, duration=np.sqrt(raw.duration))),
        LOGISTIC,
    ),
    "discriminant analysis": (dummies, LinearDiscriminantAnalysis()),
    "a subclass of a forest": (labels, type("OwnForest", (type(FOREST),), {})(10, max_depth=8, random_state=0)),
    "naive Bayes": (dummies, GaussianNB()),
    "a perceptron": (scaled(MinMaxScaler(), dummies), MLPClassifier(8, max_iter=20, random_state=0)),
    "CatBoost": (labels, CatBoostClassifier(iterations=30, verbose=0, allow_writing_files=False)),
    "a pipeline with a regression": pipeline(StandardScaler(), ONE_HOT, SelectKBest(k=12), LOGISTIC),
    "a pipeline with a forest": pipeline(None, ORDINAL, FOREST),
    "a pipeline with LightGBM": pipeline(StandardScaler(), preprocessing.TargetEncoder(), LIGHTGBM),
    "a sparse pipeline with XGBoost": pipeline(StandardScaler(), ONE_HOT, XGBOOST, sparse_threshold=1),
    "a pipeline with PCA": pipeline(StandardScaler(), ONE_HOT, PCA(5), LOGISTIC, sparse_threshold=0),
    "a pipeline with powers": pipeline(preprocessing.PowerTransformer(), ONE_HOT, LOGISTIC),
}


@pytest.fixture
def compare(table, tmp_path, validator_scores, recwarn):
    """Saves a model with the first two thirds of the rows, and compares the others."""
    raw, _ = table
    cut = len(raw) * 2 // 3

    def run(model, X, p, gives_scores=False):
        recwarn.clear()
        scores = p[:cut] if gives_scores else None
        given = {"scores": scores} if gives_scores else {"reject": 1}
        save_model(model, tmp_path / "model", kind="loan", records=raw[:cut], features=X[:cut], **given)
        assert [str(warning.message) for warning in recwarn] == []
        np.testing.assert_allclose(validator_scores("model", raw[cut:]), p[cut:], atol=1e-5, rtol=0)

    return run


@pytest.mark.parametrize("name", RECIPES)
def test_a_classifier_scores_new_rows_as_in_python(name, table, compare):
    raw, y = table
    prepare, model = RECIPES[name]
    X = prepare(raw)
    model = clone(model).fit(X[::2], y[::2])
    compare(model, X, model.predict_proba(X)[:, 1])


@pytest.mark.parametrize("past_best", [None, 0, 1])
def test_an_early_stopped_booster_of_xgboost_scores_as_its_user_does(past_best, table, compare):
    raw, y = table
    X = categories(raw)
    train, valid = (xgboost.DMatrix(X[i::2], y[i::2], enable_categorical=True) for i in (0, 1))
    model = xgboost.train({"objective": "binary:logistic"}, train, 99, evals=[(valid, "v")], early_stopping_rounds=3)
    end = 0 if past_best is None else model.best_iteration + past_best
    p = model.predict(xgboost.DMatrix(X, enable_categorical=True), iteration_range=(0, end))
    compare(model, X, p, gives_scores=past_best is not None)


def test_an_early_stopped_booster_of_lightgbm_scores_codes_as_categories(table, compare):
    raw, y = table
    X = labels(raw)
    train = lightgbm.Dataset(X[::2], y[::2], categorical_feature=list(texts(raw)))
    valid = train.create_valid(X[1::2], y[1::2])
    model = lightgbm.train({"objective": "binary", "early_stopping_round": 3, "verbose": -1}, train, 99, [valid])
    compare(model, X, model.predict(X))


@pytest.mark.parametrize(
    "encoder", [ONE_HOT, ORDINAL, OneHotEncoder(handle_unknown="infrequent_if_exist", max_categories=4)]
)
def test_a_pipeline_scores_categories_that_the_given_rows_lack(encoder, table, tmp_path, validator_scores):
    raw, y = table
    model = clone(pipeline(StandardScaler(), encoder, LOGISTIC)[1]).fit(raw, y)
    given = raw[raw.job != "student"]
    save_model(model, tmp_path / "model.onnx", kind="loan", records=given, features=given)
    new = raw[:2].assign(job=["student", "astronaut"])
    np.testing.assert_allclose(validator_scores("model.onnx", new), model.predict_proba(new)[:, 1], atol=1e-5)
