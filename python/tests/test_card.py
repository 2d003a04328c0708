import json

import numpy as np
import onnx
import pandas as pd
import pytest
from onnx import TensorProto, helper, numpy_helper

from photon_quasar import PqError, save_card


def export(path, head, batch=None):
    """A network with an embedding and scaled numbers, as PyTorch exports it. Returns its logits as a function."""
    random = np.random.default_rng(2)
    width = 1 if head.startswith("one") else 3
    embedding, weights = (random.normal(size=size).astype(np.float32) for size in [(8, width), (2, width)])
    last = {"one logit": "Identity", "one sigmoid": "Sigmoid", "logits": "Identity", "softmax": "Softmax"}[head]
    nodes = [
        helper.make_node("Gather", ["embedding", "codes"], ["embedded"]),
        helper.make_node("ReduceSum", ["embedded", "axes"], ["summed"], keepdims=0),
        helper.make_node("MatMul", ["numbers", "weights"], ["weighted"]),
        helper.make_node("Add", ["summed", "weighted"], ["sum"]),
        helper.make_node(last, ["sum"], ["out"]),
    ]
    inputs = [
        helper.make_tensor_value_info("codes", TensorProto.INT64, [batch, 2]),
        helper.make_tensor_value_info("numbers", TensorProto.FLOAT, [batch, 2]),
    ]
    outputs = [helper.make_tensor_value_info("out", TensorProto.FLOAT, [batch, width])]
    constants = {"embedding": embedding, "weights": weights, "axes": np.array([1])}
    tensors = [numpy_helper.from_array(value, name) for name, value in constants.items()]
    graph = helper.make_graph(nodes, "net", inputs, outputs, tensors)
    onnx.save(helper.make_model(graph, opset_imports=[helper.make_opsetid("", 18)], ir_version=9), path)
    return lambda codes, numbers: embedding[codes].sum(axis=1) + numbers @ weights


def prepared(raw):
    codes = np.column_stack([raw[name].astype("category").cat.codes + 1 for name in ("job", "marital")])
    numbers = pd.DataFrame({"a": np.log1p(raw.duration), "b": raw.balance.fillna(0)})
    return [codes, ((numbers - numbers.mean()) / numbers.std()).to_numpy(np.float32)]


def softmax(logits):
    return np.exp(logits) / np.exp(logits).sum(axis=1, keepdims=True)


@pytest.mark.parametrize(
    ("head", "batch", "score"),
    [
        ("one logit", None, lambda logits: 1 / (1 + np.exp(-logits))),
        ("one sigmoid", 1, lambda logits: 1 / (1 + np.exp(logits))),
        ("logits", None, lambda logits: softmax(logits)[:, 0]),
        ("softmax", None, lambda logits: 1 - softmax(logits)[:, 1]),
    ],
)
def test_a_validator_gives_the_scores_of_a_network_with_two_inputs(
    head, batch, score, table, tmp_path, validator_scores
):
    raw, _ = table
    features = prepared(raw)
    p = score(export(tmp_path / "net.onnx", head, batch)(*features))
    save_card(tmp_path / "net.onnx", kind="loan", records=raw, features=features, scores=p)
    np.testing.assert_allclose(validator_scores("net.onnx", raw[:300]), p.ravel()[:300], atol=1e-5)


@pytest.mark.parametrize(
    ("change", "code"),
    [
        (lambda call: {"scores": call["scores"][::-1]}, "MODEL_SCORES"),
        (lambda call: {"scores": call["scores"] * 9}, "MODEL_ARGUMENT"),
        (lambda call: {"features": call["features"][:1]}, "MODEL_ARGUMENT"),
        (lambda call: {"features": [each[1:] for each in call["features"]]}, "MODEL_ARGUMENT"),
        (lambda call: {"features": [call["features"][0] + 9, call["features"][1]]}, "MODEL_ARGUMENT"),
        (lambda call: {"records": call["records"].drop(columns="balance")}, "MODEL_COLUMN"),
        (lambda call: {"path": call["path"].with_name("other.onnx")}, "MODEL_ARGUMENT"),
    ],
)
def test_a_wrong_call_has_a_code_and_keeps_the_earlier_files(change, code, table, tmp_path):
    raw, _ = table
    features = prepared(raw)
    p = softmax(export(tmp_path / "net.onnx", "logits")(*features))[:, 2]
    call = {"path": tmp_path / "net.onnx", "kind": "loan", "records": raw, "features": features, "scores": p}
    save_card(**call, thresholds=(0.1, 0.6))
    save_card(**call)
    assert json.loads((tmp_path / "net.onnx.json").read_text())["thresholds"]["rejectAbove"] == 0.6
    before = {file: file.read_bytes() for file in tmp_path.iterdir()}
    with pytest.raises(PqError) as refusal:
        save_card(**call | change(call))
    assert refusal.value.code == code
    assert {file: file.read_bytes() for file in tmp_path.iterdir()} == before


def test_a_new_export_loses_the_calibration_of_the_earlier_one(table, tmp_path):
    raw, _ = table
    path, card = tmp_path / "net.onnx", tmp_path / "net.onnx.json"
    features = prepared(raw)
    call = {"kind": "loan", "records": raw, "features": features}
    save_card(path, **call, scores=1 / (1 + np.exp(-export(path, "one logit")(*features))))
    card.write_text(json.dumps(json.loads(card.read_text()) | {"calibration": {"method": "platt", "a": 1, "b": -9}}))

    with pytest.warns(UserWarning, match="earlier model") as caught:
        save_card(path, **call, scores=softmax(export(path, "logits")(*features))[:, 0])
    assert '"calibration"' in str(caught[0].message)
    assert "calibration" not in json.loads(card.read_text())
