"""Makes transactions.onnx, its card and its sample from generated transactions. The model knows nothing about real theft.

    pip install pandas scikit-learn skl2onnx
    python train.py
"""
import json
from pathlib import Path

import numpy as np
import pandas as pd
from skl2onnx import to_onnx
from sklearn.linear_model import LogisticRegression
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler

# A thief moves much money here, and pays a high price to be first.
random = np.random.default_rng(1)
n = 5000
is_theft = random.random(n) < 0.05
ether = np.where(is_theft, random.lognormal(5, 1, n), random.lognormal(-1, 2, n) * (random.random(n) < 0.6))
gwei = np.where(is_theft, random.lognormal(7.5, 0.5, n), random.lognormal(3.4, 0.6, n))
transactions = pd.DataFrame({"value": ether * 1e18, "gasPrice": gwei * 1e9}).round()

features = np.log1p(transactions.to_numpy()).astype("float32")
model = make_pipeline(StandardScaler(), LogisticRegression()).fit(features, is_theft.astype(int))

folder = Path(__file__).parent
onnx = to_onnx(model, features[:1], name="transactions", target_opset=17)
(folder / "transactions.onnx").write_bytes(onnx.SerializeToString())
card = {"kind": "block", "each": "transactions", "input": [f"log1p(number({name}))" for name in transactions]}
(folder / "transactions.onnx.json").write_text(json.dumps(card) + "\n")

# The sample has single transactions, with hex amounts as in a block.
sample = transactions[:100].map(lambda amount: hex(int(amount)))
sample["p"] = model.predict_proba(features[:100])[:, 1]
sample.to_csv(folder / "transactions.onnx.sample.csv", index=False)
