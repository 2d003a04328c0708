"""Trains a model that judges loans, and saves it for a validator.

    pip install ../../python -r requirements.txt
    python train.py

Writes loans.onnx with its card and sample, and held-out.csv: labelled loans that the model was not trained on.
"""

import numpy as np
import pandas as pd
from photon_quasar import save_model
from sklearn.compose import ColumnTransformer
from sklearn.linear_model import LogisticRegression
from sklearn.model_selection import train_test_split
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import OneHotEncoder, StandardScaler

# Made-up loans. In place of them read your own: one column for each field of the record.
random = np.random.default_rng(1)
n = 4000
loans = pd.DataFrame(
    {
        "amount": random.exponential(8000, n).round(),
        "applicant.risk": random.random(n).round(3),
        "purpose": random.choice(["car", "house", "holiday"], n),
    }
)
odds = 12 * loans["applicant.risk"] + loans["amount"] / 4000 + 4 * (loans["purpose"] == "holiday") - 10
label = np.where(random.random(n) < 1 / (1 + np.exp(-odds)), "reject", "approve")

train, held_out, train_label, held_out_label = train_test_split(loans, label, random_state=1)
numbers = ["amount", "applicant.risk"]
columns = ColumnTransformer(
    [
        ("numbers", StandardScaler(), numbers),
        # A purpose that is not in the training data counts as none of them.
        ("texts", OneHotEncoder(handle_unknown="ignore"), ["purpose"]),
    ]
)
model = make_pipeline(columns, LogisticRegression()).fit(train, train_label)
print(f"right for {model.score(held_out, held_out_label):.1%} of the loans that it was not trained on")

save_model(model, "loans.onnx", kind="loan", records=loans, features=loans)
held_out.assign(label=held_out_label).to_csv("held-out.csv", index=False)
