"""Signed votes, on the vectors of the protocol."""

import json
import random
from base64 import b64decode, b64encode
from dataclasses import asdict

import pytest
from conftest import ROOT

from photon_quasar import PqError, Verifier

VECTORS = json.loads((ROOT / "test/protocol/signed-votes-vectors.json").read_bytes())
ANSWER = VECTORS["answer"]
VERIFIER = Verifier(VECTORS["genesis"])


def test_each_vote_has_its_verdict_and_policy():
    answer = VERIFIER.verify(ANSWER)
    assert answer.verified
    assert [asdict(vote) for vote in answer.signed_votes] == [each | {"late": False} for each in VECTORS["signedVotes"]]


@pytest.mark.parametrize(
    ("file", "name", "late"),
    [
        ("late-votes", "certified", ["alice"]),
        ("late-votes", "sealed", ["alice"]),
        ("second-votes", "counted", []),
        ("second-votes", "later", ["node-1", "node-2", "node-3", "node-4"]),
    ],
)
def test_votes_after_the_decision_are_marked(file, name, late):
    saved = json.loads((ROOT / f"test/compatibility/fixtures/eb6c3af1/{file}.json").read_bytes())
    verifier = Verifier(saved["genesis"])
    if "epochs" in saved:
        verifier.follow(b64decode(saved["epochs"]))
    answer = verifier.verify(saved[name])
    assert answer.verified
    assert [vote.validator for vote in answer.signed_votes if vote.late] == late


def test_too_few_approvals_leave_the_answer_unverified():
    assert not VERIFIER.verify(ANSWER | {"signedVotes": VECTORS["incomplete"]}).verified


@pytest.mark.parametrize("case", VECTORS["refused"], ids=lambda case: case["what"])
def test_forged_votes_are_refused(case):
    with pytest.raises(PqError) as refusal:
        VERIFIER.verify(ANSWER | {"signedVotes": case["signedVotes"]})
    assert refusal.value.code == case["code"]


@pytest.mark.parametrize("change", [{"model": "deadbeefdeadbeef"}, {"verdict": "ABSTAIN"}, {"validator": "bob"}])
def test_votes_that_differ_from_the_signed_ones_are_refused(change):
    first, *others = ANSWER["votes"]
    with pytest.raises(PqError, match="PROOF_MISMATCH"):
        VERIFIER.verify(ANSWER | {"votes": [first | change, *others]})


@pytest.mark.parametrize("value", [True, 0, 1, "?", "AAAA", [1], {}, {"a": 1}])
def test_other_values_get_a_code(value):
    with pytest.raises(PqError):
        VERIFIER.verify(ANSWER | {"signedVotes": value})


def test_changed_bytes_never_verify():
    whole = b64decode(ANSWER["signedVotes"])
    draws = random.Random(1)
    for at in [*range(700), *draws.sample(range(len(whole)), 300)]:
        flipped = whole[:at] + bytes([whole[at] ^ 1 << draws.randrange(8)]) + whole[at + 1 :]
        for changed in (flipped, whole[: at + 1] + whole[at:], whole[: max(at, 1)]):
            with pytest.raises(PqError):
                VERIFIER.verify(ANSWER | {"signedVotes": b64encode(changed).decode()})
