"""Trains tiny models whose options and columns are drawn from a seed, for ../compare-trees.ts.

Each line of the input is a request {seed, folder, changes}. The answer is one line with the model's file, rows and the library's scores.
`changes` replaces drawn options, which is how a refusal's advice is followed.
"""
import json
import os
import random
import re
import sys
import tempfile
import warnings
from pathlib import Path

import joblib
import lightgbm
import numpy
import pandas
import scipy.sparse
import xgboost

TRAINED, SCORED = 240, 60
WORDS = [
    [f"C{i}" for i in range(40)],
    ["", "bank", "shop", "NA", "None", 'a "b"', "c,d", " padded "],
    ["Zürich", "Bern", "東京", "São Paulo", "😀", "Ärger"],
    ["1", "2", "007", "1.5", "10", "true"],
]
INTEGERS = ["int8", "uint8", "int16", "uint16", "int32", "uint32", "int64", "uint64"]
SHARED = {
    "learning_rate": [0.05, 0.5, 1], "max_depth": [1, 2, 5], "max_bin": [4, 16, 63], "reg_alpha": [0.5], "reg_lambda": [0.1, 9],
    "colsample_bytree": [0.6], "colsample_bynode": [0.6], "scale_pos_weight": [0.3, 5], "max_delta_step": [0.4],
    "max_cat_to_onehot": [1, 100], "max_cat_threshold": [2, 64], "skip_drop": [0, 0.3],
}
LIGHTGBM = {
    "boosting_type": ["dart", "rf", "goss"], "zero_as_missing": [True], "use_missing": [False], "sigmoid": [0.5, 1.7, 1 / 3],
    "objective": ["cross_entropy"] * 4 + ["regression", "cross_entropy_lambda", "multiclass"], "linear_tree": [True, False, False],
    "boost_from_average": [False], "extra_trees": [True], "path_smooth": [2], "drop_rate": [0.6], "xgboost_dart_mode": [True],
    "min_split_gain": [1, 2, 3, 1e9], "feature_pre_filter": [False], "enable_bundle": [False], "cat_smooth": [0, 1],
    "min_data_in_bin": [1, 20], "use_quantized_grad": [True],
}
XGBOOST = {
    "booster": ["dart"] * 5 + ["gblinear"], "rate_drop": [0.5], "one_drop": [1], "normalize_type": ["forest"],
    "objective": ["reg:logistic", "binary:logitraw"] * 3 + ["binary:hinge", "reg:squarederror", "multi:softprob"],
    "num_parallel_tree": [2, 3], "subsample": [0.7], "base_score": [0.02, 0.3, 0.9, 1e-7], "gamma": [1, 5],
    "grow_policy": ["lossguide"], "max_leaves": [3, 9], "tree_method": ["approx", "exact"], "min_child_weight": [0, 5],
    "multi_strategy": ["multi_output_tree"],
}


def categories_of(draw):
    kind, count = draw.choice(["words"] * 6 + ["small", "wide"] * 3 + ["booleans", "fractions"]), draw.choice([2, 3, 5, 8, 40])
    if kind == "words":
        words = draw.choice(WORDS)
        return pandas.Index(draw.sample(words, min(count, len(words))))
    if kind == "small":
        return pandas.Index(numpy.arange(count) + draw.choice([-1, 0, 1]))
    if kind == "wide":
        limits = numpy.iinfo(draw.choice(INTEGERS))
        values = draw.sample(range(max(limits.min, -(2**52)), min(limits.max, 2**52)), count)
        return pandas.Index(numpy.array(values, limits.dtype))
    return pandas.Index([False, True] if kind == "booleans" else [0.1, 2.5, -3.0])


def column_of(kind, draw):
    size, numbers = TRAINED + SCORED, numpy.random.default_rng(draw.getrandbits(32))
    if kind in ("category", "ordered"):
        categories = categories_of(draw)
        # Some categories are rare, or never occur.
        shares = numbers.dirichlet([draw.choice([0.5, 20])] * len(categories))
        values = pandas.Categorical.from_codes(numbers.choice(len(categories), size, p=shares), categories, kind == "ordered")
    elif kind == "float":
        values = (numbers.normal(0, 1, size).round(draw.choice([0, 1, 9])) * draw.choice([1, 1e-9, 1e12])).astype(draw.choice(["f4", "f8"]))
    elif kind == "flag":
        return pandas.Series(numbers.random(size) < draw.choice([0, 0.2, 0.5]))
    else:
        values = pandas.Series(numbers.integers(0, draw.choice([2, 4, 5, 70]), size)).astype(draw.choice(INTEGERS + ["Int64"]))
    # Gaps are everywhere, only in the scored rows, or nowhere.
    return pandas.Series(values).mask((numbers.random(size) < 0.15) & (numpy.arange(size) >= draw.choice([0, TRAINED, size])))


def lookalikes_of(draw):
    """A category of small numbers beside integers of a similar range. Its top category may never occur."""
    size, count, numbers = TRAINED + SCORED, draw.choice([2, 3, 5]), numpy.random.default_rng(draw.getrandbits(32))
    kinds = draw.choice([["category", "integer"], ["ordered", "codes"]])
    codes = numbers.integers(0, max(2, count - draw.choice([0, 1])), size)
    x = pandas.DataFrame({"rating": pandas.Categorical.from_codes(codes, range(1, count + 1), kinds[0] == "ordered")})
    x["channel"] = numbers.integers(0, count, size)
    return x, x, (codes + x["channel"].to_numpy() >= count - 1) * 1, kinds


def table_of(draw):
    if draw.random() < 0.08:
        return lookalikes_of(draw)
    kinds = draw.choices(["float", "integer", "flag", "codes", "category", "ordered"], [3, 1, 1, 1, 4, 1], k=draw.randint(2, 6))
    names = draw.sample(["amount", "Loan Amount", "größe", "a.b", "x_1", "rate (%)", "k=v", "7"], len(kinds))
    x = pandas.DataFrame({name: column_of(kind, draw) for name, kind in zip(names, kinds)})
    numbers = numpy.random.default_rng(draw.getrandbits(32))
    risk = sum(numbers.normal(0, 1, len(x))[pandas.factorize(x[name])[0]] for name in x) + numbers.normal(0, 0.3, len(x))
    if draw.random() < 0.08:
        x = pandas.get_dummies(x).astype(float).fillna(0)
        x.columns = [f"c{i}" for i in range(x.shape[1])]
        return x, scipy.sparse.csr_matrix(x.to_numpy()), (risk > numpy.median(risk)) * 1, ["float"] * x.shape[1]
    if draw.random() < 0.1:
        x = pandas.DataFrame({name: x[name].cat.codes if x[name].dtype == "category" else x[name] for name in x}).astype(float)
        return x, x.to_numpy(), (risk > numpy.median(risk)) * 1, kinds
    return x, x, (risk > numpy.quantile(risk, draw.choice([0.5, 0.8]))) * 1, kinds


def options_of(draw, defaults, choices, kinds, changes):
    drawn = {name: draw.choice(values) for name, values in {**SHARED, **choices}.items() if draw.random() < 0.25}
    options = {**defaults, **drawn, **changes, "n_jobs": 1, "random_state": draw.randrange(1000)}
    if draw.random() < 0.15:
        options["monotone_constraints"] = tuple(int(kind == "float") for kind in kinds)
    if options["objective"].startswith("multi"):
        options["num_class"] = 3
    return options


def with_lightgbm(draw, x, y, kinds, changes):
    defaults = {"objective": "binary", "num_leaves": 6, "min_child_samples": 5, "min_data_per_group": 5, "verbose": -1}
    options = options_of(draw, defaults, LIGHTGBM, kinds, changes)
    if options.get("boosting_type") == "rf":
        options.update(subsample=0.7, subsample_freq=1)
    named = [i for i, kind in enumerate(kinds) if draw.random() < {"codes": 1, "category": 0.8, "ordered": 0.3}.get(kind, 0)]
    categorical = named if "codes" in kinds or draw.random() < 0.2 else "auto"
    way, rounds = draw.choice(["wrapper", "plain", "early", "continued", "reloaded"]), draw.randint(2, 6)
    if way == "wrapper":
        model = lightgbm.LGBMClassifier(n_estimators=rounds, **options).fit(x[:TRAINED], y[:TRAINED], categorical_feature=categorical)
        return model.booster_, "model.txt", model.predict_proba(x[TRAINED:])[:, 1], {**options, "way": way}
    data = lambda: lightgbm.Dataset(x[:TRAINED], y[:TRAINED], categorical_feature=categorical, free_raw_data=False)
    early = {"valid_sets": [lightgbm.Dataset(x[TRAINED:], y[:SCORED])], "callbacks": [lightgbm.early_stopping(2, verbose=False)]}
    model = lightgbm.train(options, data(), rounds, **(early if way == "early" else {}))
    if way == "continued":
        model = lightgbm.train(options, data(), 2, init_model=model)
    if way == "reloaded":
        model = lightgbm.Booster(model_str=model.model_to_string())
    return model, "model.txt", model.predict(x[TRAINED:]), {**options, "way": way}


def with_xgboost(draw, x, y, kinds, changes):
    options = options_of(draw, {"objective": "binary:logistic", "tree_method": "hist", "max_depth": 3}, XGBOOST, kinds, changes)
    way, rounds = draw.choice(["wrapper", "wrapper", "plain", "continued", "sliced", "resumed", "resaved"]), draw.randint(2, 6)
    patience, file = draw.choice([None, None, 2]), draw.choice(["model.json", "model.ubj"])
    reading = {"enable_categorical": True}
    if "codes" in kinds:
        reading["feature_types"] = ["c" if kind in ("codes", "category", "ordered") else "q" for kind in kinds]
    is_sparse = scipy.sparse.issparse(x)
    missing = draw.choice([numpy.nan] * 4 + [0, 1]) if way == "wrapper" and not is_sparse else numpy.nan
    # The file may have no sign of these entries of a card.
    untold = {"missingValue": 0} if is_sparse else {}
    if missing in (0, 1) and not xgboost.__version__.startswith("1."):
        untold["missingValue"] = missing
    if way in ("wrapper", "resumed"):
        model = xgboost.XGBClassifier(n_estimators=rounds, early_stopping_rounds=patience, missing=missing, **reading, **options)
        model.fit(x[:TRAINED], y[:TRAINED], eval_set=[(x[TRAINED:], y[:SCORED])], verbose=False)
        p = model.predict_proba(x[TRAINED:])[:, 1]
        if way == "resumed":
            with tempfile.TemporaryDirectory() as folder:
                model.save_model(f"{folder}/first.json")
                frauds = y[:TRAINED] | (numpy.arange(TRAINED) % 2) if draw.random() < 0.5 else 1 - y[:TRAINED]
                model = xgboost.train(options, xgboost.DMatrix(x[:TRAINED], frauds, **reading), 3, xgb_model=f"{folder}/first.json")
            p, untold["useTrees"] = model.predict(xgboost.DMatrix(x[TRAINED:], **reading)), "all"
    else:
        data, scored = xgboost.DMatrix(x[:TRAINED], y[:TRAINED], **reading), xgboost.DMatrix(x[TRAINED:], y[:SCORED], **reading)
        model = xgboost.train(options, data, rounds, evals=[(scored, "test")], early_stopping_rounds=patience, verbose_eval=False)
        if way == "continued":
            model = xgboost.train(options, data, 2, xgb_model=model)
        if way == "sliced":
            model = model[1:]
        p = model.predict(scored)
        if way == "resaved":
            # A file of a version before 3.1 has no categories.
            older = re.sub(rb'"cats":.*?(?="gbtree_model_param")', b"", bytes(model.save_raw("json")))
            model = xgboost.Booster(model_file=bytearray(older))
    if is_sparse and draw.random() < 0.5:
        booster = model.get_booster() if way == "wrapper" else model
        booster.feature_names = [f"c{i}" for i in range(x.shape[1])]
    is_raw = options["objective"] == "binary:logitraw"
    return model, file, 1 / (1 + numpy.exp(-p.astype(float))) if is_raw else p, {**options, "way": way, "untold": untold}


def rounded_of(frame, x):
    """The columns that are float32, or that LightGBM 3 rounds because the frame has booleans, or only integers."""
    kinds = {dtype.kind for dtype in frame.dtypes if dtype != "category"}
    is_rounded = x is frame and lightgbm.__version__.startswith("3.") and ("b" in kinds or "f" not in kinds)
    return [name for name in frame if is_rounded or frame[name].dtype == "float32"]


def answer(seed, folder, changes):
    draw = random.Random(seed)
    library, train = draw.choice([(lightgbm, with_lightgbm), (xgboost, with_xgboost)])
    frame, x, y, kinds = table_of(draw)
    compress = changes.pop("compress", draw.choice([None] * 200 + [0, "zlib", "gzip", "bz2", "xz", "lzma"]))
    try:
        model, name, p, options = train(draw, x, y, kinds, changes)
        file = str(Path(folder) / name)
        model.save_model(file)
    except (ValueError, TypeError, AssertionError, lightgbm.basic.LightGBMError) as error:
        return {"untrainable": repr(error)[:200]}
    if compress is not None:
        joblib.dump(model, file, compress=compress)
    scored = frame[TRAINED:].copy()
    # A table has the shortest digits of a float32, such as 0.1.
    for name in scored.select_dtypes("float32"):
        scored[name] = [float(str(value)) for value in scored[name].to_numpy()]
    records = [{name: value for name, value in row.items() if pandas.notna(value)} for row in scored.to_dict("records")]
    return {
        "library": f"{library.__name__} {library.__version__}",
        "file": file,
        "untold": options.pop("untold", {}),
        "rounded": rounded_of(frame, x),
        "options": options,
        "input": list(frame),
        "categories": {name: frame[name].cat.categories.tolist() if frame[name].dtype == "category" else None for name in frame},
        "rows": [{"data": data, "p": each} for data, each in zip(records, numpy.nan_to_num(p, nan=-1).tolist())],
    }


warnings.filterwarnings("ignore")
# The libraries print their remarks on standard output.
answers = os.fdopen(os.dup(1), "w")
os.dup2(os.open(os.devnull, os.O_WRONLY), 1)
for line in sys.stdin:
    print(json.dumps(answer(**json.loads(line)), default=lambda value: value.item()), file=answers, flush=True)
