import lightgbm
import pandas
from photon_quasar import save_model

FIELDS = ["amount", "card_count", "terminal_frauds"]
history, features = pandas.read_csv("history.csv", dtype=str), pandas.read_csv("features.csv")
cut = len(history) * 2 // 3

rows = lightgbm.Dataset(features[FIELDS][:cut], features["label"][:cut])
model = lightgbm.train({"objective": "binary", "num_leaves": 6, "verbose": -1}, rows, 40)
save_model(model, "model.txt", kind="card", records=features, features=features[FIELDS])

history[:cut].to_csv("earlier.csv", index=False)
history[cut:].assign(python_p=model.predict(features[FIELDS][cut:])).to_csv("recent.csv", index=False)
