import json

import pytest
from validator import Validator

from photon_quasar import PqError, connect

ORDER = {"kind": "order", "data": {"amount": 5}}


def test_a_profile_gives_verified_answers_and_trusts_only_its_certificate(tmp_path, monkeypatch):
    node = Validator(tmp_path)
    node.pq(f"keys certificate --home alice --api {node.api}")
    node.start()
    try:
        node.pq("status --home alice --wait")
        node.pq("clients add desk --out desk.json --home alice")
        node.pq("keys certificate --home alice")
        with connect(profile=tmp_path / "desk.json") as network:
            answer = network.propose(ORDER)
        assert answer.act == "YES"
        assert answer.verified

        node.pq("init --home bob --name bob --address 127.0.0.1:1 --api 127.0.0.1:2")
        profile = json.loads((tmp_path / "desk.json").read_text())
        other = (tmp_path / "bob/api-tls/authority.crt").read_text()
        monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "alice/api-tls/authority.crt"))
        with pytest.raises(PqError, match="CERTIFICATE_VERIFY_FAILED"):
            connect(profile=profile | {"certificate": other}, timeout=1)
    finally:
        node.kill()

    for change in ({"certificate": ""}, {"certificate": "x"}, {"token": "a\nb"}, {"genesis": None}, {"format": 2}):
        with pytest.raises(PqError, match=r"^CLIENT_PROFILE"):
            connect(profile=profile | change)
    with pytest.raises(PqError, match=r"^CLIENT_PROFILE.*No such file"):
        connect(profile=tmp_path / "gone.json")
    with pytest.raises(PqError, match=r"^CLIENT_PROFILE"):
        connect(profile=profile, token="x")
