"""`tables.py FOLDER SHAPE ROWS FORMAT…` writes generated insurance claims, and once for each shape an ONNX model."""

import json
import sys
from pathlib import Path

import numpy as np
import pandas as pd

TEXTS = {"cause": ["fire", "flood", "theft", "storm", "glass"], "holder.region": ["north", "south", "east", "west"]}
MEASURES = {"claims": 12, "wide": 280}


def claims(shape, rows):
    """A third of the measures have gaps. Their names are nested, and they have two, four or all digits."""
    random = np.random.default_rng(7)
    frame = {
        "ref": [f"CL-{i}" for i in range(rows)],
        "time": pd.Timestamp.now("UTC").floor("s") - pd.to_timedelta(np.arange(rows, 0, -1), "s"),
        "holder.id": random.integers(1, 50_000, rows),
        "holder.age": random.integers(18, 90, rows),
        "amount": random.lognormal(6, 1, rows).round(2),
        **{name: random.choice(words, rows) for name, words in TEXTS.items()},
    }
    for i in range(MEASURES[shape]):
        values = random.normal(0, 10 ** (i % 3), rows).round(12 if i % 6 == 0 else 2 + 2 * (i % 2))
        frame[f"{'ab'[i % 2]}.m{i}"] = np.where((i % 3 == 1) & (random.random(rows) < 0.08), np.nan, values)
    frame["label"] = (frame["a.m0"] + np.log(frame["amount"]) + random.normal(size=rows) > 8).astype(int)
    return pd.DataFrame(frame)


def train(shape, path):
    """Also writes how pandas must prepare the columns. pq has that in the model's card."""
    from sklearn.compose import make_column_transformer
    from sklearn.ensemble import GradientBoostingClassifier
    from sklearn.impute import SimpleImputer
    from sklearn.pipeline import make_pipeline
    from sklearn.preprocessing import OneHotEncoder

    from photon_quasar import save_model

    frame = claims(shape, 1000)
    records = frame.drop(columns=["ref", "time", "holder.id", "label"])
    numbers = [name for name in records if name not in TEXTS]
    columns = make_column_transformer((OneHotEncoder(), list(TEXTS)), (SimpleImputer(), numbers), sparse_threshold=0)
    trees = GradientBoostingClassifier(n_estimators=50, max_features=8, random_state=1)
    model = make_pipeline(columns, trees).fit(records, frame["label"])
    save_model(model, path, kind="claim", records=records, features=records)
    steps = {"texts": {name: sorted(TEXTS[name]) for name in TEXTS}, "means": records[numbers].mean().to_dict()}
    path.with_suffix(".steps.json").write_text(json.dumps(steps))


folder, shape, rows, *formats = sys.argv[1:]
if not Path(folder, f"{shape}.onnx").exists():
    train(shape, Path(folder, f"{shape}.onnx"))
typed = claims(shape, int(rows))
plain = typed.assign(time=typed["time"].dt.strftime("%Y-%m-%dT%H:%M:%SZ"))
WRITERS = {
    "csv": lambda path: plain.to_csv(path, index=False),
    "parquet": typed.to_parquet,
    "jsonl": lambda path: plain.to_json(path, orient="records", lines=True, double_precision=12),
    "xlsx": lambda path: plain.to_excel(path, index=False),
}
for each in formats:
    WRITERS[each](Path(folder, f"{shape}-{rows}.{each}"))
