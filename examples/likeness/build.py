"""Writes a model that scores a message by its likeness to known scams: python build.py SCAMS.csv FOLDER"""

import csv
import json
import shutil
import sys
from pathlib import Path

import numpy as np
import onnx
import onnxruntime
from huggingface_hub import hf_hub_download
from onnx import TensorProto, helper, numpy_helper
from tokenizers import Tokenizer, Truncation

SOURCE = "Xenova/all-MiniLM-L6-v2"
MAX_TOKENS = 256
# A likeness of MIDDLE gets the score 0.5. This curve is a guess: fit it with `pq model calibrate`.
MIDDLE = 0.45
STEEPNESS = 20

with open(sys.argv[1], encoding="utf-8-sig", newline="") as file:
    scams = [row["text"] for row in csv.DictReader(file)]
folder = Path(sys.argv[2])
folder.mkdir(exist_ok=True)
shutil.copyfile(hf_hub_download(SOURCE, "tokenizer.json"), folder / "tokenizer.json")
settings = Tokenizer.from_file(str(folder / "tokenizer.json"))
settings.padding = None
settings.truncation = Truncation(max_length=MAX_TOKENS)
tokenizer = settings.compile()
model = onnx.load(hf_hub_download(SOURCE, "onnx/model.onnx"))
session = onnxruntime.InferenceSession(model.SerializeToString())


def vector_of(text: str) -> np.ndarray:
    ids = np.array([tokenizer.encode(text).ids], dtype=np.int64)
    feeds = {"input_ids": ids, "attention_mask": np.ones_like(ids), "token_type_ids": np.zeros_like(ids)}
    mean = session.run(None, feeds)[0][0].mean(axis=0)
    return mean / np.linalg.norm(mean)


known = np.stack([vector_of(text) for text in scams])
graph = model.graph
constants = {"known": STEEPNESS * known.T, "offset": [-STEEPNESS * MIDDLE]}
graph.initializer.extend(numpy_helper.from_array(np.float32(value), name) for name, value in constants.items())
graph.node.extend(
    [
        # The mean needs no mask, because a validator scores each text alone and without padding.
        helper.make_node("ReduceMean", [graph.output[0].name], ["mean"], axes=[1], keepdims=0),
        helper.make_node("LpNormalization", ["mean"], ["vector"], axis=1),
        helper.make_node("MatMul", ["vector", "known"], ["likenesses"]),
        helper.make_node("ReduceMax", ["likenesses"], ["likeness"], axes=[1]),
        helper.make_node("Add", ["likeness", "offset"], ["logit"]),
        helper.make_node("Sigmoid", ["logit"], ["probability"]),
    ]
)
del graph.output[:]
graph.output.append(helper.make_tensor_value_info("probability", TensorProto.FLOAT, ["batch_size", 1]))
onnx.save(model, folder / "model.onnx")
card = {"kind": "message", "input": "tokens/1", "parameters": {"maxTokens": MAX_TOKENS}}
(folder / "model.onnx.json").write_text(json.dumps(card))

# Each validator compares its own scores with these.
with open(folder / "model.onnx.sample.csv", "w", encoding="utf-8", newline="") as file:
    writer = csv.writer(file)
    writer.writerow(["text", "python_p"])
    for text in ["Lunch is on Tuesday.", "Please confirm your account.", "You have won our quiz.", scams[0]]:
        likeness = (known @ vector_of(text)).max()
        writer.writerow([text, 1 / (1 + np.exp(-STEEPNESS * (likeness - MIDDLE)))])
print(f"Wrote {folder}, which knows {len(scams)} scams.")
