"""Trains a LightGBM model for each member and prints what it says of the test rows, as log-odds. Reads and writes JSON."""
import json
import sys

# LightGBM imports these if they are installed, which takes longer than the training.
sys.modules.update(dict.fromkeys(["matplotlib", "pandas", "sklearn"]))

import lightgbm
import numpy

task = json.load(sys.stdin)
test = numpy.array(task["test"], dtype=float)
scores = []
for member in task["members"]:
    labels = numpy.array(member["labels"])
    if len(set(member["labels"])) < 2:
        scores.append([0.0] * len(test))
        continue
    options = {"objective": "binary", "learning_rate": 0.05, "num_leaves": 15, "min_data_in_leaf": 10}
    options |= {"num_threads": 1, "seed": 1, "verbose": -1}
    rows = lightgbm.Dataset(numpy.array(member["rows"], dtype=float), labels)
    scores.append(lightgbm.train(options, rows, 200).predict(test, raw_score=True).tolist())
json.dump(scores, sys.stdout)
