import pytest
from test_client import order, wait_for
from validator import Validator

from photon_quasar import PqError, connect

LIMIT = 200_000


def test_a_client_verifies_answers_from_before_and_after_an_amendment(tmp_path, request):
    node = Validator(tmp_path)
    node.start()
    request.addfinalizer(node.kill)
    large = order("large", note="x" * (LIMIT // 2))
    trust = {"token": node.token, "genesis": node.genesis, "timeout": 90}
    with connect(node.url, **trust) as network:
        wait_for(lambda: node.http.get("/readyz").is_success)
        before = network.propose(order("before"))
        with pytest.raises(PqError) as refusal:
            network.propose(large)
        assert refusal.value.code == "RECORD_BIG"

        for step in ("approve", "propose"):
            node.pq(f"committee {step} --home alice --max-record-bytes {LIMIT}")
        wait_for(lambda: node.call("Status").get("maxRecordBytes") == LIMIT)
        after = network.propose(large)
        assert after.verified
        assert after.act == "YES"

    with connect(node.url, **trust) as newcomer:
        for answer in (newcomer.get(before.id), newcomer.get(after.id)):
            assert answer.verified
            assert answer.act == "YES"
