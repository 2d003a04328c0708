"""A validator votes through real MLflow and MLServer. scripts/test-servers.sh installs both, and runs this file."""

import json
import os
import signal
import subprocess
import time
from contextlib import contextmanager, suppress

import httpx
import numpy as np
import pytest
from sklearn.compose import make_column_transformer
from sklearn.impute import SimpleImputer
from sklearn.linear_model import LogisticRegression
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import OneHotEncoder, StandardScaler
from validator import PQ, free_address

from photon_quasar import connect, save_served_model

os.environ |= {"MLFLOW_DISABLE_TELEMETRY": "true", "DO_NOT_TRACK": "true", "PQ_PASSWORD": "a password for tests"}

THRESHOLD = 0.3
DECIDED_ROWS = 200
# Only a program that hangs needs this long.
PATIENCE_SECONDS = 600


@contextmanager
def running(command, folder, ready_url):
    """Runs a program until the block ends, and waits until it answers."""
    log = folder / f"{ready_url.split(':')[-1].split('/')[0]}.log"
    with log.open("w") as output:
        process = subprocess.Popen(command, cwd=folder, stdout=output, stderr=output, start_new_session=True)
    try:
        end = time.monotonic() + PATIENCE_SECONDS
        while not answers(ready_url):
            assert process.poll() is None and time.monotonic() < end, log.read_text()
            time.sleep(0.2)
        yield
    finally:
        # MLflow's server is a child of the command.
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def answers(url):
    try:
        return httpx.get(url, trust_env=False).is_success
    except httpx.TransportError:
        return False


@contextmanager
def mlflow_server(model, raw, folder):
    import mlflow.sklearn

    mlflow.sklearn.save_model(
        model, folder / "model", pyfunc_predict_fn="predict_proba", serialization_format="pickle", pip_requirements=[]
    )
    address = free_address()
    host, port = address.split(":")
    command = f"mlflow models serve --model-uri model --env-manager local --host {host} --port {port}"
    with running(command.split(), folder, f"http://{address}/ping"):
        yield {"url": f"http://{address}/invocations"}


@contextmanager
def mlserver(model, raw, folder):
    import joblib

    joblib.dump(model, folder / "model.joblib")
    described = {"name": "loans", "implementation": "mlserver_sklearn.SKLearnModel"}
    if not hasattr(model, "feature_names_in_"):
        described["inputs"] = [{"name": "rows", "datatype": "FP64", "shape": [-1, raw.shape[1]]}]
    (folder / "model-settings.json").write_text(json.dumps(described))
    http, grpc = (int(free_address().split(":")[1]) for _ in range(2))
    settings = {"host": "127.0.0.1", "http_port": http, "grpc_port": grpc}
    (folder / "settings.json").write_text(json.dumps(settings | {"metrics_endpoint": None, "parallel_workers": 0}))
    url = f"http://127.0.0.1:{http}/v2/models/loans"
    with running(["mlserver", "start", "."], folder, f"{url}/ready"):
        yield {"url": f"{url}/infer", "output": {"tensor": "predict_proba"}}


def pipeline_for(raw):
    texts = [name for name in raw if raw[name].dtype.kind not in "if"]
    numbers = [name for name in raw if name not in texts]
    columns = make_column_transformer(
        (make_pipeline(SimpleImputer(strategy="most_frequent"), OneHotEncoder()), texts),
        (make_pipeline(SimpleImputer(), StandardScaler()), numbers),
    )
    return make_pipeline(columns, LogisticRegression())


def decisions_on(records, folder, pq):
    """The acts of one validator. Its time limits are the longest, so that a busy machine changes no decision."""
    api = free_address()
    pq("init", "--home", "alice", "--name", "alice", "--address", free_address())
    pq("genesis", "create", "alice/validator.json", "--chain", "loans", "--open-ms", "20000")
    with (folder / "alice/config.yaml").open("a") as config:
        config.write("\ntimeoutPhase: 5s\n")
    token = pq("clients", "add", "shop", "--role", "propose,read", "--home", "alice").stdout.strip()
    command = [*PQ, *f"start --home alice --genesis genesis.json --model loans.json --api {api}".split()]
    with (
        running(command, folder, f"http://{api}/readyz"),
        connect(f"http://{api}", token=token, genesis=folder / "genesis.json", timeout=PATIENCE_SECONDS) as network,
    ):
        keyed = [{"kind": "loan", "key": f"L-{i}", "data": row} for i, row in enumerate(records)]
        return [answer.act for answer in network.propose_many(keyed)]


@pytest.mark.parametrize("serve", [mlflow_server, mlserver])
def test_a_validator_decides_raw_rows_as_the_pipeline_does(serve, table, tmp_path, pq, validator_scores):
    raw, y = table
    model = pipeline_for(raw).fit(raw, y)
    p = model.predict_proba(raw)[:, 1]
    with serve(model, raw, tmp_path) as server:
        thresholds = (THRESHOLD, THRESHOLD)
        save_served_model(tmp_path / "loans.json", **server, kind="loan", records=raw, scores=p, thresholds=thresholds)
        np.testing.assert_allclose(validator_scores("loans.json", raw), p, atol=1e-6)

        # A call whose only record has a gap must not change the type of that column.
        gap = raw.job.isna().idxmax()
        np.testing.assert_allclose(validator_scores("loans.json", raw[gap : gap + 1]), [p[gap]], atol=1e-6)

        # The encoder refuses a category that it does not know.
        some = raw[:DECIDED_ROWS].assign(marital=raw.marital.mask(raw.index == 5, "unheard of"))
        expected = np.where(some.index == 5, np.nan, p[:DECIDED_ROWS])
        np.testing.assert_allclose(validator_scores("loans.json", some), expected, atol=1e-6)

        acts = decisions_on(some.to_dict("records"), tmp_path, pq)
        assert acts == ["YES" if each < THRESHOLD else "NO" for each in expected]
        assert acts.count("YES") > 20


def test_mlserver_gets_a_matrix_if_the_model_declares_one_input(table, tmp_path, validator_scores):
    raw = table[0].select_dtypes("number")
    model = make_pipeline(SimpleImputer(), StandardScaler(), LogisticRegression()).fit(raw.to_numpy(), table[1])
    p = model.predict_proba(raw.to_numpy())[:, 1]
    with mlserver(model, raw, tmp_path) as server:
        save_served_model(tmp_path / "loans.json", **server, kind="loan", records=raw, scores=p)
        np.testing.assert_allclose(validator_scores("loans.json", raw), p, atol=1e-6)
