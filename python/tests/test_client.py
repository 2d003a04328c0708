import json
import multiprocessing
import os
import shutil
import subprocess
import sys
import time
from base64 import b64decode
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal

import numpy as np
import pandas as pd
import pytest
from conftest import ROOT
from validator import Validator, free_address

from photon_quasar import Cause, LimitState, PqError, Verifier, connect
from photon_quasar._http import HttpNode, is_this_machine

GOOD = 1
UNSURE = 100
BAD = 200


def order(key, amount=GOOD, **data):
    return {"kind": "order", "data": {"amount": amount, **data}} | ({"key": key} if key else {})


def wait_for(condition):
    for _ in range(600):
        if result := condition():
            return result
        time.sleep(0.1)
    pytest.fail("The condition did not come true.")


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    validator = Validator(tmp_path_factory.mktemp("node"))
    validator.start()
    yield validator
    validator.kill()


@pytest.fixture(scope="module", autouse=True)
def network(node):
    with connect(node.url, token=node.token + "\n", genesis=node.genesis, timeout=90) as connection:
        wait_for(lambda: node.http.get("/readyz").is_success and node.call("ListReviews").get("kinds"))
        yield connection


def test_the_client_does_not_load_pandas():
    program = "import sys; from photon_quasar import connect; print({'pandas', 'numpy'} & set(sys.modules))"
    assert subprocess.check_output([sys.executable, "-c", program], text=True) == "set()\n"


@pytest.mark.parametrize("kind", ["order", "pool"])
@pytest.mark.parametrize(("amount", "act"), [(GOOD, "YES"), (BAD, "NO")])
def test_a_decision_is_proved_and_found_again(network, node, kind, amount, act):
    record = order(f"ü-{amount}", amount, small=1e-7, whole=2.0) | {"kind": kind}
    answer = network.propose(record)
    assert Verifier(node.genesis).verify(answer.raw, record=record) == answer
    for each in (answer, network.propose(record), network.get(answer.id), network.get(kind=kind, key=record["key"])):
        assert each.verified
        assert each.act == act
        assert each.id == answer.id
    assert (network.propose(record, reconsider=True).id == answer.id) == (act == "YES")


def test_refusals_have_codes(network, node):
    other = ROOT / "test/compatibility/fixtures/cb91f39a/genesis.json"
    network.propose(order("taken"))
    for code, call in {
        "KEY_TAKEN": lambda: network.propose(order("taken", 2)),
        "PROPOSAL_UNKNOWN": lambda: network.get("0" * 64),
        "CURSOR_INVALID": lambda: next(network.follow(after="yesterday")),
        "API_TOKEN": lambda: connect(node.url),
        "API_URL": lambda: connect([node.url]),
        "API_UNREACHABLE": lambda: connect(f"http://{free_address()}", timeout=0),
        "CLIENT_OTHER_CHAIN": lambda: connect(node.url, token=node.token, genesis=other),
        "GENESIS_FIELD": lambda: connect(node.url, genesis=""),
    }.items():
        with pytest.raises(PqError, match=f"^{code}: "):
            call()


def test_without_genesis_nothing_is_called_verified(node):
    with connect(node.url, token=node.token) as network:
        answer = network.propose(order(None))
    assert answer.act == "YES"
    assert not answer.verified


def test_a_reported_label_reaches_the_node(network, node):
    answer = network.propose(order("reported"))
    network.report(answer.id, "reject")
    assert node.call("ReportMany", labels=[{"id": answer.id, "label": "REJECT"}])["results"][0]["change"] == "SAME"


def test_a_bad_record_costs_no_other_one(network):
    cases = [
        (order(None), "YES"),
        (order("a") | {"kind": "Order"}, "RECORD_KIND"),
        (order("b") | {"amount": 1}, "RECORD_FIELD"),
        (order(np.nan), "RECORD_KEY"),
        (order("c", 2**60), "RECORD_VALUE"),
        (order("d", np.inf), "RECORD_VALUE"),
        (order("e", note="\ud800"), "RECORD_VALUE"),
        (order("f", note="x" * 5_000_000), "RECORD_BIG"),
        (None, "RECORD_VALUE"),
        (order("g", BAD), "NO"),
        *[(order(f"many-{number % 290}"), "YES") for number in range(-5, 295)],
        *[(order("twice"), "YES")] * 2,
    ]
    results = network.propose_many(record for record, _ in cases)
    assert [each.code if isinstance(each, PqError) else each.act for each in results] == [want for _, want in cases]


def test_values_of_pandas_and_numpy_arrive_as_json_without_their_gaps(network, node):
    gaps = {"a": np.nan, "b": pd.NA, "c": pd.NaT, "d": np.float32("nan")}
    values = {"amount": np.int64(3), "new": np.True_, "at": pd.Timestamp(0, tz="UTC"), "all": np.array([0.5, np.nan])}
    answer = network.propose({"kind": "order", "data": pd.Series(gaps | values | {"rate": np.float64(0.1)})})
    assert answer.verified
    sent = node.call("Get", id=answer.id, votes=True)["record"]["data"]
    assert sent == {"amount": 3, "new": True, "at": "1970-01-01T00:00:00+00:00", "all": [0.5, None], "rate": 0.1}


def test_a_decimal_is_sent_as_its_digits(network):
    assert network.propose(order(None, fee=Decimal("1.50"))).record["data"]["fee"] == "1.50"


def test_a_backdated_answer_is_refused(network, node):
    answer = network.propose(order(None)).raw | {"decideTime": "2020-01-01T00:00:00Z"}
    with pytest.raises(PqError, match="decideTime"):
        Verifier(node.genesis).verify(answer)


def test_threads_share_a_connection(network):
    keys = [f"thread-{number}" for number in range(48)]
    with ThreadPoolExecutor(16) as pool:
        answers = pool.map(network.propose, map(order, keys))
    assert [each.key for each in answers if each.verified] == keys


@pytest.mark.parametrize("has_key", [True, False])
@pytest.mark.parametrize(("finding", "act"), [("APPROVE", "YES"), ("REJECT", "NO")])
def test_the_answer_after_a_review_is_proved(network, node, has_key, finding, act):
    stream = network.follow(after=network.propose(order(None)).cursor, kind="order")
    record = order(has_key and finding, UNSURE, note="two\u2028lines")
    first = network.propose(record)
    assert first.act == "NOT_YET"
    assert not first.verified
    assert next(stream).act == "NOT_YET"
    node.call("AnswerReview", id=first.id, answer=finding)
    wait_for(lambda: network.get(first.id).verified)
    answer = network.propose(record) if has_key else network.get(first.id)
    assert answer.act == act
    assert answer.verified
    end = network.propose(order(None))
    rows = []
    while (row := next(stream)).id != end.id:
        rows.append(row)
    assert all(each.verified and each.record == record for each in rows)
    assert [each.id for each in rows if each.act == act] == [answer.id]


def test_an_answer_without_yes_has_its_cause(node):
    with connect(node.url, token=node.token, genesis=node.genesis) as network:
        good, bad, vetoed = network.propose_many([order(None), order(None, BAD), order("vetoed", 666_666)])
        assert network.propose(order(None, 666_666)).cause == vetoed.cause
    assert good.cause is None
    assert (bad.act, bad.verified, bad.cause) == ("NO", True, Cause("MODEL_REJECTS", model="order.json"))
    assert (vetoed.act, vetoed.verified, vetoed.decision, vetoed.key) == ("NO", False, "REFUSED", "vetoed")
    assert (vetoed.cause.code, vetoed.cause.rule) == ("VETO", "limit")


def test_the_cause_of_a_declared_limit_has_its_room_and_its_end(node):
    gift = {"kind": "gift", "data": {"card": "C-1", "amount": 1001, "time": "2026-03-02T09:00:00Z"}}
    bank = node.pq("clients add bank --scope all --home alice").strip()
    for token, room in [(bank, 1000), (node.token, None)]:
        with connect(node.url, token=token, genesis=node.genesis) as network:
            assert network.propose(gift).cause.limit == LimitState(room=room, resets="2026-03-03T00:00:00Z")


@pytest.mark.parametrize("key", ["lost", None])
def test_a_call_is_repeated_as_one_proposal(node, key):
    faults = [
        None,
        (503, "NODE_STARTING"),
        {"results": [{"code": "MEMPOOL_FULL", "message": "Try again.", "status": 429}]},
    ]
    faults.append({"results": [{"code": "VETO_UNKNOWN", "message": "Try again.", "status": 503}]})
    ids = set()

    def unreliable(method, request):
        reply = node.call(method, **request)
        ids.add(reply["results"][0]["id"])
        return faults.pop(0) if faults else reply

    with node.proxy(unreliable) as url, connect(url, genesis=node.genesis) as network:
        answer = network.propose(order(key))
    assert answer.verified
    assert ids == {answer.id}


def test_a_record_is_sent_again_after_it_has_expired(node):
    expired = {"id": "0" * 64, "state": "FINAL", "act": "NO", "decision": "EXPIRED"}
    replies = [{"results": [{"proposal": expired | {"reason": reason}}]} for reason in ("TIMEOUT", "EPOCH")]
    with node.proxy(lambda method, request: replies.pop() if replies else node.call(method, **request)) as url:
        assert connect(url).propose(order("expired")).act == "YES"


@pytest.mark.parametrize(("code", "act"), [("COMPETING", "YES"), ("RULE_REJECTS", "NO")])
def test_a_rejected_record_is_sent_again_only_if_it_has_competed(node, code, act):
    rejected = {"id": "0" * 64, "state": "FINAL", "act": "NO", "decision": "REJECTED", "cause": {"code": code}}
    replies = [{"results": [{"proposal": rejected}]}]

    def competing(method, request):
        return replies.pop() if replies and method == "ProposeMany" else node.call(method, **request)

    with node.proxy(competing) as url:
        assert connect(url).propose(order(code)).act == act


@pytest.mark.parametrize(
    ("record", "change"),
    [
        (order("own-1"), {"records": [order("other")]}),
        (order("own-2", BAD), {"records": [order("own-2")]}),
        (order(None), {"salts": []}),
    ],
)
def test_the_yes_of_another_proposal_is_refused(node, record, change):
    def liar(method, request):
        return node.call(method, **request | change)

    with node.proxy(liar) as url, pytest.raises(PqError, match="^PROOF_MISMATCH"):
        connect(url, genesis=node.genesis).propose(record)


@pytest.mark.parametrize(("act", "code"), [("YES", "PROOF_NONE"), ("NOT_YET", "PROOF_ID")])
def test_a_pending_answer_can_neither_say_yes_nor_name_another_id(node, act, code):
    reply = {"results": [{"proposal": {"id": "0" * 64, "state": "PENDING", "act": act}}]}
    with node.proxy(lambda *_: reply) as url, pytest.raises(PqError, match=f"^{code}"):
        connect(url, genesis=node.genesis, timeout=0).propose(order(None))


@pytest.mark.parametrize("key", ["hurried", None])
def test_a_record_is_found_by_its_id_after_the_timeout(node, key):
    with connect(node.url, token=node.token, genesis=node.genesis, timeout=0) as network:
        assert network.get(network.propose(order(key)).id, wait=30).act == "YES"


@pytest.mark.parametrize("is_verified", [False, True])
def test_forked_processes_get_their_own_answers(node, is_verified):
    context = multiprocessing.get_context("fork")
    results = context.Queue()

    def work(amount):
        with shared:
            results.put((amount, {shared.propose(order(None, amount)).act for _ in range(5)}))

    with connect(node.url, token=node.token, genesis=node.genesis if is_verified else None) as shared:
        for amount in (GOOD, BAD) * 2:
            context.Process(target=work, args=[amount], daemon=True).start()
        assert sorted(results.get(timeout=90) for _ in range(4)) == [(GOOD, {"YES"})] * 2 + [(BAD, {"NO"})] * 2
        assert shared.propose(order(None)).act == "YES"


@pytest.mark.parametrize(("key", "change"), [("mine", {"records": [order("theirs")]}), (None, {"salts": []})])
def test_without_genesis_the_answer_for_another_record_is_refused(node, key, change):
    def mixer(method, request):
        return node.call(method, **request | change)

    with node.proxy(mixer) as url, pytest.raises(PqError, match="^API_ANSWER"):
        connect(url).propose(order(key))


def test_without_genesis_get_refuses_the_answer_for_another_name(node, network):
    other = network.propose(order("another name")).raw
    with node.proxy(lambda *_: other, "Get") as url:
        for name in ({"id": "0" * 64}, {"kind": "order", "key": "mine"}):
            with pytest.raises(PqError, match="^API_ANSWER"):
                connect(url).get(**name)


def test_a_batch_is_split_after_413_and_stays_the_same_proposals(node):
    ids = set()

    def proxy(method, request):
        if ids and (len(request["records"]) > 2 or any("text" in each["data"] for each in request["records"])):
            return 413, ""
        is_first = not ids
        reply = node.call(method, **request)
        ids.update(each["id"] for each in reply["results"])
        return (504, "") if is_first else reply

    with node.proxy(proxy) as url:
        large, *others = connect(url).propose_many([order(None, text="large")] + [order(None)] * 6)
    assert large.code == "API_BIG"
    assert [each.act for each in others] == ["YES"] * 6
    assert len(ids) == 7


@pytest.mark.parametrize(("status", "code"), [(429, "API_UNREACHABLE"), (502, "API_UNREACHABLE"), (501, "API_ANSWER")])
def test_the_page_of_a_proxy_has_a_code(node, status, code):
    with node.proxy(lambda *_: (status, "")) as url, pytest.raises(PqError, match=f"^{code}: HTTP {status}"):
        connect(url, timeout=0).propose(order(None))


def test_a_pending_record_is_sent_again_if_the_node_has_forgotten_it(node):
    pending = {"id": "0" * 64, "state": "PENDING", "act": "NOT_YET"}
    replies = [(404, "PROPOSAL_UNKNOWN"), {"results": [{"proposal": pending}]}]

    def restarting(method, request):
        return replies.pop() if replies else node.call(method, **request)

    with node.proxy(restarting, ("Propose", "Get")) as url:
        assert connect(url).propose(order("forgotten")).act == "YES"


def test_get_waits_for_longer_than_one_request(node, network):
    decided = network.propose(order("late")).raw
    replies = [decided, decided | {"state": "PENDING", "act": "NOT_YET"}, (404, "PROPOSAL_UNKNOWN")]
    with node.proxy(lambda *_: replies.pop(), "Get") as url:
        assert connect(url).get(decided["id"], wait=90).act == "YES"


@pytest.mark.parametrize("variable", ["http_proxy", "ALL_PROXY"])
def test_only_a_node_on_another_machine_is_called_through_the_proxy(node, monkeypatch, variable):
    for name in ("no_proxy", "http_proxy"):
        monkeypatch.delenv(name, raising=False)
        monkeypatch.delenv(name.upper(), raising=False)
    monkeypatch.setenv(variable, f"http://{free_address()}")
    assert connect(node.url, token=node.token).propose(order(None)).act == "YES"
    with node.proxy(lambda method, request: node.call(method, **request)) as url:
        monkeypatch.setenv(variable, url)
        assert connect("http://node.invalid").propose(order(None)).act == "YES"


def test_all_spellings_of_this_machine_are_known():
    own = ["localhost", "LOCALHOST.", "a.localhost", "127.0.0.2", "127.1", "::1", "::ffff:127.0.0.1", "0.0.0.0"]
    others = ["localhost.example", "127.0.0.1.example", "192.0.2.1", ""]
    assert [host for host in own + others if is_this_machine(host)] == own


@pytest.mark.parametrize("language", ["python", "go"])
def test_an_example_sends_its_token_repeats_its_call_and_fails_on_a_refusal(node, language):
    if language == "go" and not shutil.which("go"):
        pytest.skip("Go is not installed")
    program = ["go", "run", "propose.go"] if language == "go" else [sys.executable, "propose.py"]

    def run(url, token):
        options = {"cwd": ROOT / "examples" / language, "env": os.environ | {"PQ_TOKEN": token}}
        return subprocess.run([*program, url, node.genesis], capture_output=True, text=True, **options)

    faults = [None, (503, "NODE_STARTING")]
    with node.proxy(lambda method, request: faults.pop() if faults else node.call(method, **request)) as url:
        assert "YES" in run(url, "").stdout
    assert "YES" in run(node.url, node.token).stdout
    refused = run(node.url, "")
    assert refused.returncode == 1
    assert "API_TOKEN" in refused.stderr


def test_calls_and_streams_go_on_after_new_keys_and_a_kill(network, node):
    stream = network.follow(after=network.propose(order(None)).cursor, kind="order")
    old = network.propose(order("old keys"))
    assert next(stream).id == old.id
    node.pq("keys rotate --home alice")
    change = "committee propose --home alice --allow-pause --rotate alice=alice/next-keys/consent.json"
    node.pq("committee approve --home alice", json.loads(node.pq(f"{change} --dry-run --json"))["line"])
    node.pq(change)
    node.kill()
    node.start()
    new = network.propose(order("new keys"))
    assert new.verified
    assert next(stream).id == new.id
    assert network.propose(order("old keys")).id == old.id
    with pytest.raises(PqError, match="^CERTIFICATE_EPOCH"):
        Verifier(node.genesis).verify(new.raw)

    def sealed():
        answer = node.call("Get", id=old.id, sealed=True)
        return answer if b64decode(answer["proof"])[0] == 32 else None

    verifier = Verifier(node.genesis)
    verifier.follow(b64decode(node.call("Epochs")["chain"]))
    assert verifier.verify(wait_for(sealed) | {"evidence": {}}).key == "old keys"


def test_a_token_goes_to_another_machine_only_with_tls_or_the_switch(monkeypatch):
    monkeypatch.delenv("PQ_PLAIN_HTTP", raising=False)
    with pytest.raises(PqError) as refused:
        HttpNode("http://bank.example", "token", None)
    assert refused.value.code == "API_PLAIN_HTTP"
    for url, token in [("https://bank.example", "token"), ("http://localhost", "token"), ("http://bank.example", None)]:
        HttpNode(url, token, None).close()
    HttpNode("http://bank.example", "token", None, plain_http=True).close()
    monkeypatch.setenv("PQ_PLAIN_HTTP", "true")
    HttpNode("http://bank.example", "token", None).close()
