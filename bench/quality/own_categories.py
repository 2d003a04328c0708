"""python own_categories.py TABLE COLUMN LIBRARY SEED trains four members, each on its own values of COLUMN.

It writes their models into the present folder, with held-out rows of all members as they are and in another spelling.
"""

import sys
import warnings

import numpy as np
import pandas as pd
from lightgbm import LGBMClassifier
from sklearn.compose import make_column_transformer
from sklearn.linear_model import LogisticRegression
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import OneHotEncoder, StandardScaler
from xgboost import XGBClassifier

from photon_quasar import save_model

MAX_ROWS = 12_000
MEMBERS = 4

path, column, library, seed = sys.argv[1:]
warnings.simplefilter("ignore")
table = pd.read_csv(path).sample(frac=1, random_state=int(seed))[:MAX_ROWS]
# pq would take a column of this name for the labels.
table = table.rename(columns={"flag": "state_flag"})
texts = list(table.select_dtypes(exclude="number"))
# Columns that hardly change cannot be told apart in one member's rows.
numbers = [name for name in table.select_dtypes("number") if table[name].nunique() > 20][:8]
table = table[[*texts, *numbers, "label"]]
held_out, training = table[: len(table) // 4], table[len(table) // 4 :]
held_out.label.to_csv("labels.txt", index=False, header=False)
held_out = held_out.drop(columns="label")
held_out.to_csv("plain.csv", index=False)
respelt = [column, *(name for name in texts if name != column)][:3]
held_out.assign(**{name: held_out[name].str.swapcase() for name in respelt}).to_csv("respelt.csv", index=False)

# Each value goes to the member with the fewest bad rows so far, so that all have some.
owners, bad_rows = {}, np.zeros(MEMBERS)
for value, count in training.groupby(column).label.sum().sort_values(ascending=False).items():
    owners[value] = int(bad_rows.argmin())
    bad_rows[owners[value]] += count + 0.1

for member, rows in training.groupby(training[column].map(owners)):
    records = rows.drop(columns="label")
    features = records.astype(dict.fromkeys(texts, "category"))
    if library == "LightGBM":
        model = LGBMClassifier(n_estimators=40, verbose=-1)
    elif library == "XGBoost":
        model = XGBClassifier(n_estimators=40, enable_categorical=True)
    else:
        columns = make_column_transformer((OneHotEncoder(handle_unknown="ignore"), texts), (StandardScaler(), numbers))
        model, features = make_pipeline(columns, LogisticRegression(max_iter=500)), records
    name = f"member{member}." + {"LightGBM": "txt", "XGBoost": "ubj"}.get(library, "onnx")
    save_model(model.fit(features, rows.label), name, kind="row", records=records, features=features, reject=1)
    print(name)
