import hashlib
import json
from subprocess import PIPE, Popen

from conftest import ROOT
from validator import NODE

from photon_quasar import connect


def test_the_client_verifies_the_state_of_a_replicated_ledger():
    with Popen([NODE, ROOT / "python/tests/ledger.mjs"], stdin=PIPE, stdout=PIPE) as members:
        said = json.loads(members.stdout.readline())
        with connect(said["url"], genesis=said["genesis"]) as network:
            answer = network.get(kind="transfer.state", key=str(said["state"]["height"]), votes=True)
    assert answer.act == "YES"
    assert answer.verified
    assert answer.record["data"] == said["state"]
    assert answer.record["data"]["hash"] == hashlib.sha256(b'{"shop":2,"treasury":7}').hexdigest()
