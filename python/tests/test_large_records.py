import gzip
import json
import subprocess
import sys

import pytest
from conftest import outside_file
from test_client import order, wait_for
from validator import Validator

from photon_quasar import connect
from photon_quasar._records import canonical

BLOCK = outside_file("data/ethereum-block-16899757.json.gz")
LIMIT = 400_000


def order_of(key, size):
    # Python's own encoder writes this number with one more digit.
    empty = order(key, tiny=1e-7, note="")
    return order(key, tiny=1e-7, note="x" * (size - len(canonical(empty))))


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    validator = Validator(tmp_path_factory.mktemp("node"), f"--max-record-bytes {LIMIT}")
    validator.start()
    with connect(validator.url, token=validator.token, timeout=90):
        wait_for(lambda: validator.http.get("/readyz").is_success)
    yield validator
    validator.kill()


def test_batches_end_by_bytes_and_have_no_record_past_the_limit(node):
    calls = []

    def proxy(method, request):
        calls.append([each["key"] for each in request["records"]])
        return node.call(method, **request)

    sizes = {"a": LIMIT, "b": LIMIT + 1, "c": 10 * LIMIT, "d": LIMIT, "e": LIMIT}
    with node.proxy(proxy) as url, connect(url, genesis=node.genesis, timeout=90) as network:
        a, b, c, d, e = network.propose_many(order_of(key, size) for key, size in sizes.items())
    assert all(each.act == "YES" and each.verified for each in (a, d, e))
    assert b.code == c.code == "RECORD_BIG"
    assert calls[0] == ["a", "d"]
    assert calls[-1] == ["e"]


def test_a_limit_that_rises_at_every_call_is_asked_for_once(node, monkeypatch):
    limits = []

    def status(method, request):
        limits.append(LIMIT + len(limits) + 1)
        return {"maxRecordBytes": limits[-1]}

    with connect(node.url, token=node.token, timeout=90) as network:
        monkeypatch.setattr(network, "_call", status)
        [error] = network.propose_many([order_of("f", 2 * LIMIT)])
    assert error.code == "RECORD_BIG"
    assert limits == [LIMIT + 1]


@pytest.mark.skipif(not BLOCK.exists(), reason=f"{BLOCK.name} is not among the outside files")
def test_a_real_block_is_verified(node):
    with connect(node.url, token=node.token, genesis=node.genesis, timeout=90) as network:
        answer = network.propose(order("block", **json.loads(gzip.decompress(BLOCK.read_bytes()))))
        assert network.get(answer.id, votes=True).verified


@pytest.mark.parametrize("size", [8176, 8177])
def test_the_command_shortens_only_a_large_record(node, size):
    with connect(node.url, token=node.token, timeout=90) as network:
        answer = network.get(network.propose(order_of(str(size), size)).id, votes=True)
    text = json.dumps(node.call("Get", id=answer.id, votes=True, proof=True))
    command = [sys.executable, "-m", "photon_quasar", "verify", "-", "--genesis", node.genesis]
    said = subprocess.check_output(command, input=text, text=True)
    assert f'"key": "{size}"' in said
    assert (len(said) < 1000) == ("whole record" in said) == (size > 8176)
