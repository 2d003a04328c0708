import os
import shutil

import pytest
from conftest import ROOT
from validator import Validator

from photon_quasar import PqError, Verifier, connect

KIND = "masked.card"


def payment(key, **data):
    usual = {"customer": "Zoë", "terminal": "T-1", "amount": 5.5, "ratio": 1}
    return {"kind": KIND, "data": usual | data} | ({"key": key} if key else {})


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    folder = tmp_path_factory.mktemp("masks")
    validator = Validator(folder)
    shutil.copytree(ROOT / "examples/masks", folder, dirs_exist_ok=True)
    with (folder / "alice/config.yaml").open("a") as config:
        config.write((folder / "settings.yaml").read_text())
    for name in ("own", "shared"):
        (folder / f"alice/{name}.secret").write_text(os.urandom(32).hex())
    validator.start()
    yield validator
    validator.kill()


@pytest.fixture(scope="module", autouse=True)
def network(node):
    with connect(node.url, token=node.token, genesis=node.genesis, timeout=90) as connection:
        yield connection


def test_a_plain_record_is_proved_and_found_by_either_key(network, node):
    record = payment("P-1")
    answer = network.propose(record)
    assert "customer" not in answer.record["data"]
    for each in (
        Verifier(node.genesis).verify(answer.raw, record=record),
        network.propose(record),
        network.get(answer.id),
        network.get(kind=KIND, key="P-1"),
        network.get(kind=KIND, key=answer.key),
        next(each for each in network.follow(after="0", kind=KIND) if each.id == answer.id),
    ):
        assert each.verified
        assert each.act == "YES"
        assert each.plain_key == "P-1"
        assert each.plain == record
    assert network.propose(answer.record).id == answer.id


def test_a_refused_record_costs_only_its_own_result(network):
    refused, rejected, keyless = network.propose_many([payment("a", terminal=[]), payment("b", ratio=8), payment(None)])
    assert refused.code.startswith("RECORD_")
    assert rejected.act == "NO"
    assert keyless.act == "YES"


def test_mask_is_repeated_after_overload_and_must_answer_for_the_given_record(node):
    busy = {"results": [{"code": "RATE_LIMITED", "message": "Later.", "status": 429}]}
    replies = [busy, node.call("Mask", records=[payment("c", customer="Eve")])]
    with (
        node.proxy(lambda *_: replies.pop(0), "Mask") as url,
        connect(url, genesis=node.genesis) as network,
        pytest.raises(PqError, match="^MASK_ANSWER"),
    ):
        network.propose(payment("c"))


@pytest.mark.parametrize("record", [payment("P-9", pan=4711_0000_0000_0000_0000), payment(4711)])
def test_an_error_quotes_no_value(network, record):
    [error] = network.propose_many([record])
    assert error.code.startswith("RECORD_")
    assert "4711" not in error.message


def test_a_node_that_does_not_know_the_call_for_masks_gets_no_plain_record(network, monkeypatch):
    network.propose(payment("P-10"))
    call = network._call

    def without_mask(method, *rest):
        assert method != "ProposeMany"
        if method == "Mask":
            raise PqError("API_PATH", "There is no such path.")
        return call(method, *rest)

    monkeypatch.setattr(network, "_call", without_mask)
    with pytest.raises(PqError, match="^API_PATH"):
        network.propose(payment("P-11"))


@pytest.mark.parametrize(
    ("code", "call"),
    [
        ("CURSOR_INVALID", lambda network: next(network.follow(after=0))),
        ("REPORT_LABEL", lambda network: network.report("ab" * 32, 1)),
        ("RECORD_VALUE", lambda network: network.propose_many(payment("P-12"))),
    ],
)
def test_a_wrong_argument_gets_a_code(network, code, call):
    with pytest.raises(PqError, match=f"^{code}"):
        call(network)
