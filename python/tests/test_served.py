import json
import threading
import zlib
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import numpy as np
import pandas as pd
import pytest

from photon_quasar import PqError, save_served_model

URL = "http://127.0.0.1:5000/invocations"


def score(record):
    """Any change of a value or of its type changes this score."""
    return (zlib.crc32(json.dumps(record).encode()) % 999 + 1) / 1001


@pytest.fixture
def url():
    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            record = json.loads(self.rfile.read(int(self.headers["content-length"])))
            self.send_response(200)
            self.end_headers()
            self.wfile.write(json.dumps({"p": score(record)}).encode())

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        yield f"http://127.0.0.1:{server.server_port}/score"
        server.shutdown()


def test_the_server_gets_each_value_of_the_sample_as_clients_send_it(url, tmp_path, validator_scores):
    rows = [
        {
            "amount": None if i == 7 else i + 0.125,
            "count": i,
            "zip": str(8000 + i),
            "children": ["1", "2", "3+"][i % 3],
            "country": ["NA", "DE", None][i % 3],
            "employer": ["", "ACME"][i % 2],
            "answer": ["true", "false"][i % 2],
            "secured": [True, False, None][i % 3],
            "class": [" Private", " State"][i % 2],
            "memo": f'rent, "flat" {i}\nMay ',
            "day": f"2024-01-{10 + i % 9}T00:00:00",
        }
        for i in range(40)
    ]
    p = [score(row) for row in rows]
    records = pd.DataFrame(rows).assign(day=lambda frame: pd.to_datetime(frame.day))
    save_served_model(tmp_path / "loans.json", url=url, kind="loan", records=records, scores=p)
    np.testing.assert_allclose(validator_scores("loans.json", pd.DataFrame(rows)), p, atol=1e-6)


def test_the_sample_has_enough_telling_rows_if_most_scores_are_zero(tmp_path):
    p = np.where(np.arange(5000) % 200 == 0, 0.3, 0)
    save_served_model(tmp_path / "a.json", url=URL, kind="loan", records=pd.DataFrame({"x": range(5000)}), scores=p)
    assert (pd.read_csv(tmp_path / "a.json.sample.csv").python_p == 0.3).sum() == 25


def test_the_file_has_the_body_and_the_integer_types_of_the_newest_frame(tmp_path):
    path = tmp_path / "loans.json"
    call = {"url": URL, "kind": "loan", "scores": [0.5] * 30}
    types = {"cents": "int32", "children": "UInt8", "rate": "float64"}
    records = pd.DataFrame({name: range(30) for name in types}).astype(types)
    save_served_model(path, **call, records=records, body={"loans": "$records"})
    assert json.loads(path.read_text())["integers"] == {"cents": "int32", "children": "uint8"}
    save_served_model(path, **call, records=records.astype(float))
    assert "integers" not in json.loads(path.read_text())
    assert json.loads(path.read_text())["body"] == {"loans": "$records"}


def test_a_second_call_keeps_the_entries_of_the_user(tmp_path):
    path = tmp_path / "loans.json"
    call = {"url": URL, "kind": "loan", "scores": np.full((30, 2), 0.5)}
    save_served_model(path, **call, records=[{"zip": "8000"}] * 30, output={"tensor": "p"}, thresholds=(0.1, 0.6))
    path.write_text(json.dumps(json.loads(path.read_text()) | {"batch": 8}))
    save_served_model(path, **call, records=[{"loan": {"amount": 5}}] * 30, thresholds="keep")
    assert json.loads(path.read_text()) == {
        "type": "served",
        "url": URL,
        "kind": "loan",
        "input": ["loan.amount"],
        "integers": {"loan.amount": "int64"},
        "output": {"tensor": "p"},
        "thresholds": {"approveBelow": 0.1, "rejectAbove": 0.6},
        "batch": 8,
    }


def test_a_calibration_goes_with_the_model_that_it_was_fitted_to(tmp_path):
    path = tmp_path / "loans.json"
    call = {"url": URL, "kind": "loan", "records": pd.DataFrame({"x": range(50)})}
    p = np.linspace(0.01, 0.99, 50)
    save_served_model(path, **call, scores=p, thresholds=(0.1, 0.6))
    fitted = {"calibration": {"method": "platt", "a": 1, "b": 0.1}, "metrics": {"brier": 0.1}}
    path.write_text(json.dumps(json.loads(path.read_text()) | fitted))

    save_served_model(path, **call, scores=p)
    assert json.loads(path.read_text()).items() >= fitted.items()

    with pytest.warns(UserWarning, match="earlier model"):
        save_served_model(path, **call, scores=p / 20, thresholds="keep")
    assert not json.loads(path.read_text()).keys() & fitted.keys()

    with pytest.warns(UserWarning, match="pq rehearse --save"):
        save_served_model(path, **call, scores=p / 30)
    assert json.loads(path.read_text())["thresholds"] == "unchosen"


@pytest.mark.parametrize(
    ("change", "code"),
    [
        ({"scores": [0, 1] * 15}, "MODEL_SCORES"),
        ({"scores": [0.5] * 29}, "MODEL_ARGUMENT"),
        ({"scores": [np.nan] * 30}, "MODEL_ARGUMENT"),
        ({"scores": np.full((30, 3), 1 / 3)}, "MODEL_ARGUMENT"),
        ({"url": "127.0.0.1:5000"}, "MODEL_ARGUMENT"),
        ({"kind": "Loan"}, "MODEL_ARGUMENT"),
        ({"records": np.ones((30, 2))}, "MODEL_ARGUMENT"),
        ({"records": [{"amount": 1, "note": None}] * 30}, "MODEL_COLUMN"),
        ({"records": [{"items": [1, 2]}] * 30}, "MODEL_COLUMN"),
    ],
)
def test_a_wrong_call_has_a_code_and_writes_nothing(change, code, tmp_path):
    call = {"url": URL, "kind": "loan", "records": [{"amount": 1}] * 30, "scores": [0.5] * 30}
    with pytest.raises(PqError) as refusal:
        save_served_model(tmp_path / "loans.json", **call | change)
    assert refusal.value.code == code
    assert list(tmp_path.iterdir()) == []


def test_the_file_of_another_model_is_not_replaced(tmp_path):
    (tmp_path / "model.json").write_text('{"learner": {}}')
    with pytest.raises(PqError, match="another type"):
        save_served_model(tmp_path / "model.json", url=URL, kind="loan", records=[{"x": 1}] * 30, scores=[0.5] * 30)


@pytest.mark.parametrize("route", ["/score", "/v2/models/a/infer", "/v1/models/a:predict"])
def test_other_servers_than_mlflow_get_only_the_integers_that_the_user_states(route, tmp_path):
    path = tmp_path / "loans.json"

    def integers_after(entries):
        path.write_text(json.dumps({"type": "served"} | entries))
        records = [{"amount": 10, "age": 30}] * 30
        save_served_model(path, url=f"http://127.0.0.1:8000{route}", kind="loan", records=records, scores=[0.5] * 30)
        return json.loads(path.read_text()).get("integers")

    assert integers_after({}) is None
    assert integers_after({"body": {"dataframe_records": "$records"}}) == {"amount": "int64", "age": "int64"}
    assert integers_after({"integers": {"age": "int8", "gone": "int8"}}) == {"age": "int8"}
    assert integers_after({"protocol": "mlflow"}) == {"amount": "int64", "age": "int64"}


@pytest.mark.parametrize("form", ["dataframe_records", "dataframe_split"])
def test_the_first_save_knows_mlflow_by_the_given_body(form, tmp_path):
    path = tmp_path / "risk.json"
    records = pd.DataFrame({"cents": range(40)})
    scores = records["cents"] / 40
    url = "http://127.0.0.1:8000/risk"
    save_served_model(path, url=url, kind="loan", body={form: "$records"}, records=records, scores=scores)
    assert json.loads(path.read_text())["integers"] == {"cents": "int64"}
