"""Makes the models, their samples and labelled.csv of docs/tutorial.md. The payments are generated, so the models know nothing about real fraud.

    pip install lightgbm pandas
    python train.py
"""
from pathlib import Path

import lightgbm
import numpy as np
import pandas as pd

folder = Path(__file__).parent
random = np.random.default_rng(1)
FIELDS = ["amount", "distance_km", "failed_pins", "online"]


def payments(count):
    """Card payments. One in twenty is fraud, which tends to be larger, further from home, and online."""
    fraud = random.random(count) < 0.05
    return pd.DataFrame(
        {
            "amount": random.lognormal(np.where(fraud, 5.6, 3.6), 0.9).round(2),
            "distance_km": random.lognormal(np.where(fraud, 4.6, 2.0), 1.3).round().astype(int),
            "failed_pins": random.poisson(np.where(fraud, 0.8, 0.05)),
            "online": (random.random(count) < np.where(fraud, 0.7, 0.3)).astype(int),
            "label": np.where(fraud, "fraud", "ok"),
        }
    )


# Each bank trains on payments of its own.
OPTIONS = {"objective": "binary", "num_leaves": 4, "learning_rate": 0.3, "min_sum_hessian_in_leaf": 3, "verbose": -1}
models = {}
for bank in ["alice", "bob", "carol", "dave"]:
    own = payments(1500)
    models[bank] = lightgbm.train(OPTIONS, lightgbm.Dataset(own[FIELDS], own["label"] == "fraud"), 20)
    models[bank].save_model(folder / f"{bank}.txt")
    (folder / f"{bank}.txt.json").write_text('{ "kind": "card" }\n')

# No model has seen these payments.
labelled = payments(2000)
labelled["python_p"] = models["alice"].predict(labelled[FIELDS]).round(6)
labelled.to_csv(folder / "labelled.csv", index=False, float_format="%.6g")

# A validator compares its scores with those of a model's sample. The last rows show the scores for an absent field.
sample = labelled[FIELDS][:40].astype(float)
for row, field in enumerate(FIELDS, len(sample) - len(FIELDS)):
    sample.loc[row, field] = np.nan
for bank, model in models.items():
    scored = sample.assign(python_p=model.predict(sample).round(6))
    scored.to_csv(folder / f"{bank}.txt.sample.csv", index=False, float_format="%.6g")
