"""Makes fraud.onnx, its card and its sample from generated orders. The model is an example: it knows nothing about real fraud.

    pip install pandas scikit-learn skl2onnx
    python train-fraud.py
"""
import json
from pathlib import Path

import numpy as np
import pandas as pd
from skl2onnx import to_onnx
from sklearn.compose import make_column_transformer
from sklearn.linear_model import LogisticRegression
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import OneHotEncoder, StandardScaler

# Large orders are often fraud here, and so are orders from an unknown country (ZZ).
random = np.random.default_rng(1)
n = 4000
orders = pd.DataFrame(
    {
        "amount": random.exponential(800, n).round(2).astype("float32"),
        "country": random.choice(["DE", "FR", "US", "ZZ"], n, p=[0.4, 0.25, 0.25, 0.1]),
    }
)
odds = orders["amount"] / 400 + 4 * (orders["country"] == "ZZ") - 5
label = np.where(random.random(n) < 1 / (1 + np.exp(-odds)), "fraud", "ok")

columns = make_column_transformer(
    (StandardScaler(), ["amount"]),
    (OneHotEncoder(handle_unknown="ignore"), ["country"]),
)
model = make_pipeline(columns, LogisticRegression()).fit(orders, label)

folder = Path(__file__).parent
(folder / "fraud.onnx").write_bytes(to_onnx(model, orders[:1], name="fraud", target_opset=17).SerializeToString())
(folder / "fraud.onnx.json").write_text(json.dumps({"kind": "order", "input": list(orders.columns)}) + "\n")

# A validator compares its scores with these of scikit-learn whenever it loads the model.
sample = orders[:100]
fraud = list(model.classes_).index("fraud")
sample.assign(python_p=model.predict_proba(sample)[:, fraud]).to_csv(
    folder / "fraud.onnx.sample.csv", index=False, float_format="%.6g"
)
