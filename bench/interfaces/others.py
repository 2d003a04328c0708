"""`others.py JOB TABLE [MODEL]` does the job of a pq command with pandas or DuckDB, on one thread. It checks no cell."""

import json
import sys
from pathlib import Path


def read(table):
    import pandas as pd

    readers = {
        "csv": pd.read_csv,
        "parquet": lambda path: pd.read_parquet(path, use_threads=False),
        "jsonl": lambda path: pd.read_json(path, lines=True),
        "xlsx": pd.read_excel,
    }
    return readers[table.rpartition(".")[2]](table)


def score(table, model):
    import numpy as np
    import onnxruntime

    frame = read(table)
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    session = onnxruntime.InferenceSession(model, options)
    steps = json.loads(Path(model).with_suffix(".steps.json").read_text())
    flags = [frame[name] == word for name, words in steps["texts"].items() for word in words]
    numbers = np.column_stack([*flags, frame[list(steps["means"])].fillna(steps["means"])]).astype("float32")
    frame["p"] = session.run(None, {session.get_inputs()[0].name: numbers})[-1][:, 1]
    frame["p"].to_csv(sys.stdout, float_format="%.6f")


def features(table):
    read(table)[["amount", "holder.age", "label"]].to_csv(sys.stdout, index=False)


def schema(table):
    import duckdb

    connection = duckdb.connect(config={"threads": 1})
    result = connection.execute("select typeof(first(columns(*))), count(columns(*)) from query_table(?)", [table])
    print(result.fetchall())


{"score": score, "features": features, "schema": schema}[sys.argv[1]](*sys.argv[2:])
