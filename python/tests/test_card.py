import json

import numpy as np
import onnx
import onnxruntime
import pandas as pd
import pytest
from onnx import TensorProto, helper, numpy_helper
from onnxruntime.quantization import quantize_dynamic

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
        ("logits", 32, lambda logits: softmax(logits)[:, 1]),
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


def written(tmp_path, signature, body):
    """An export in the text form of ONNX. Its body has the weights w, and makes the logits z."""
    weights = "<float[2, 1] w = {1.3, -0.7}>"
    text = f'<ir_version: 9, opset_import: ["": 17]> net {signature} {weights} {{ {body}\np = Sigmoid(z) }}'
    onnx.save(onnx.parser.parse_model(text), tmp_path / "net.onnx")
    return tmp_path / "net.onnx"


def sigmoid(logits):
    return 1 / (1 + np.exp(-np.ravel(logits)))


W = np.array([1.3, -0.7])
ROWS = pd.DataFrame(np.random.default_rng(3).normal(size=(150, 2)).round(2), columns=["a", "b"])
LINEAR = ("(float[n, 2] x) => (float[n, 1] p)", "z = MatMul(x, w)")
LARGEST = "s = MatMul(steps, w)\nm = ReduceMax<axes = [1], keepdims = 0>(s)\n"


def test_an_export_of_one_row_gets_a_card(tmp_path, validator_scores):
    path = written(tmp_path, "(float[2] x) => (float[1] p)", "z = MatMul(x, w)")
    save_card(path, kind="loan", records=ROWS, features=ROWS, scores=sigmoid(ROWS @ W))
    np.testing.assert_allclose(validator_scores(path, ROWS), sigmoid(ROWS @ W), atol=1e-5)


def test_scores_may_differ_as_much_as_a_validator_allows(tmp_path, pq):
    path = written(tmp_path, *LINEAR)
    with pytest.warns(UserWarning, match="differs from Python"):
        save_card(path, kind="loan", records=ROWS, features=ROWS, scores=sigmoid(ROWS @ W + 0.003))
    assert "agree" in pq("model", "check", path).stdout
    # The scores of the second table are all tiny, and differ only in their odds.
    for rows, shift in ((ROWS, 0.005), (ROWS / 10 - [7, 0], 0.2)):
        with pytest.raises(PqError) as refusal:
            save_card(path, kind="loan", records=rows, features=rows, scores=sigmoid(rows @ W + shift))
        assert refusal.value.code == "MODEL_SCORES"


def test_a_quantised_export_needs_the_scores_of_single_rows(tmp_path, validator_scores):
    path = tmp_path / "int8.onnx"
    quantize_dynamic(written(tmp_path, *LINEAR), path)
    options = onnxruntime.SessionOptions()
    options.add_session_config_entry("session.x64quantprecision", "1")
    run, x = onnxruntime.InferenceSession(path, options).run, ROWS.to_numpy("float32")
    with pytest.raises(PqError, match="row by row"):
        save_card(path, kind="loan", records=ROWS, features=x, scores=run(None, {"x": x})[0])
    p = np.ravel([run(None, {"x": row[None]})[0] for row in x])
    save_card(path, kind="loan", records=ROWS, features=x, scores=p)
    np.testing.assert_allclose(validator_scores(path, ROWS), p, atol=1e-5)


def test_an_export_with_a_branch_is_checked_row_by_row(tmp_path, validator_scores):
    nodes = """y = MatMul(x, w)
        top = ReduceMax<keepdims = 0>(y)
        zero = Constant<value = float {0}>()
        c = Greater(top, zero)
        z = If(c) <then_branch = a () => (float[n, 1] t) { t = Identity(y) },
                   else_branch = b () => (float[n, 1] e) { e = Add(y, y) }>"""
    path = written(tmp_path, LINEAR[0], nodes)
    logits = ROWS @ W
    p = sigmoid(logits.where(logits > 0, 2 * logits))
    save_card(path, kind="loan", records=ROWS, features=ROWS, scores=p)
    np.testing.assert_allclose(validator_scores(path, ROWS), p, atol=1e-5)


def histories(length):
    random = np.random.default_rng(4)
    lists = [random.normal(size=(length or 1 + row % 7, 2)).round(2).tolist() for row in ROWS.index]
    return ROWS.assign(history=lists), np.array([max(each @ W) for each in lists])


@pytest.mark.parametrize(
    ("axis", "length", "form"), [("t", None, list), ("t", None, pd.Series), ("t", 3, np.float32), (3, 3, np.float32)]
)
def test_a_list_fills_an_input(axis, length, form, tmp_path, validator_scores):
    path = written(tmp_path, f"(float[n, {axis}, 2] steps) => (float[n, 1] p)", f"{LARGEST}z = Identity(m)")
    raw, logits = histories(length)
    save_card(path, kind="loan", records=raw, features=form(raw.history.tolist()), scores=sigmoid(logits))
    assert json.loads((tmp_path / "net.onnx.json").read_text())["input"] == ["history"]
    np.testing.assert_allclose(validator_scores(path, raw), sigmoid(logits), atol=1e-5)


def test_a_list_may_stand_beside_prepared_columns_but_not_be_prepared(tmp_path, validator_scores):
    signature = "(float[n, 2] x, float[n, t, 2] steps) => (float[n, 1] p)"
    path = written(tmp_path, signature, f"{LARGEST}y = MatMul(x, w)\nz = Add(m, y)")
    raw, logits = histories(None)
    p = sigmoid(logits + ROWS / 2 @ W)
    save_card(path, kind="loan", records=raw, features=[ROWS / 2, raw.history], scores=p)
    np.testing.assert_allclose(validator_scores(path, raw), p, atol=1e-5)
    with pytest.raises(PqError, match="inside the model"):
        save_card(path, kind="loan", records=raw, features=[ROWS / 2, raw.history.map(np.exp)], scores=p)


def test_scores_of_a_whole_batch_are_taken_if_the_sample_agrees(tmp_path, pq):
    path = tmp_path / "int8.onnx"
    quantize_dynamic(written(tmp_path, *LINEAR), path, reduce_range=True)
    # Only the last row has another range alone than in the batch.
    rows = pd.DataFrame([*([a / 250, 4] for a in range(1000)), [4, 1], [0.007, 0]], columns=["a", "b"])
    p = onnxruntime.InferenceSession(path).run(None, {"x": rows.to_numpy("float32")})[0]
    with pytest.warns(UserWarning, match="by up to 0.002"):
        save_card(path, kind="loan", records=rows, features=rows, scores=p)
    assert "agree" in pq("model", "check", path).stdout
