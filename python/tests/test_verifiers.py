"""The verifiers in Python and in TypeScript, on one set of valid and forged answers."""

import copy
import io
import json
import os
import random
import subprocess
import sys
import tarfile
from base64 import b64decode
from pathlib import Path

import forger
import pytest
from conftest import ROOT
from forger import certified, disclosed, ruled, sealed, text
from validator import NODE

from photon_quasar import PqError, Verifier

FIXTURES = ROOT / "test/compatibility/fixtures"
SEEDS = int(os.environ.get("VERIFIER_SEEDS", 60))
RELEASED = {
    "5bab973": {"approved": "YES", "rejected": "NO", "next-epoch": "YES"},
    "archive-1": {"sealed": "NO"},
    "4606d6c0": {
        "answers/approved": "YES",
        "answers/claim": "YES",
        "answers/conflict": "NO",
        "answers/next-epoch": "YES",
        "answers/open": "INCOMPLETE",
        "answers/rejected": "NO",
        "answers/ruled-approved": "INCOMPLETE",
        "answers/ruled-approved-keyless": "YES",
        "answers/ruled-rejected": "NO",
        "answers/sealed": "INCOMPLETE",
    },
    "6a719d6f": {"approved": "YES"},
    "cb91f39a": {"approved": "YES", "rejected": "NO", "ruled": "NO", "switched": "YES"},
    "b5ac8780": {"approved": "YES", "rejected": "NO", "masked": "YES", "masked-rejected": "NO", "shared-key": "YES"},
    "eb6c3af1": {"approved": "YES", "rejected": "NO"},
    "4aeb16b5": {"approved": "YES", "rejected": "NO"},
    # scripts/release.ts writes the same answers for each later release.
    **{
        ids.parent.name: {"approved": "YES", "rejected": "NO"}
        for ids in sorted(FIXTURES.glob("*/ids.json"))
        if ids.with_name("approved.json").exists()
    },
}
ODD_VALUES = [None, True, 0, -1, 1e300, "", "YES", "APPROVE", "APPROVED", "AAAA", "\ud800", [], [1], {}, {"proof": 1}]


def network_of(folder):
    epochs = (folder / "epochs.bin").read_bytes() if (folder / "epochs.bin").exists() else b""
    if (folder / "genesis.json").exists():
        return json.loads((folder / "genesis.json").read_bytes()), epochs
    unpack = "process.stdin.pipe(zlib.createBrotliDecompress()).pipe(process.stdout)"
    home = subprocess.check_output([NODE, "-e", unpack], input=(folder / "home.tar.br").read_bytes())
    with tarfile.open(fileobj=io.BytesIO(home)) as files:
        return json.load(files.extractfile("alice/genesis.json")), epochs


def in_python(genesis, epochs, cases):
    verifier = Verifier(genesis)
    if epochs:
        verifier.follow(epochs)
    for case in cases:
        try:
            answer = verifier.verify(case["answer"], record=case["record"])
            yield answer.act if answer.verified or answer.act == "YES" else "INCOMPLETE"
        except PqError as error:
            yield f"REFUSED {error.code}"


def in_typescript(genesis, epochs, cases):
    given = json.dumps({"genesis": genesis, "epochs": text(epochs), "cases": cases})
    return subprocess.check_output([NODE, Path(__file__).with_name("verify.mjs")], input=given, text=True).splitlines()


@pytest.fixture(params=[in_python, in_typescript])
def wrong_results(request):
    def run(network, cases):
        results = zip(cases, request.param(*network, cases), strict=True)
        return {case["name"]: result for case, result in results if not result.startswith(case["allowed"])}

    return run


def case(name, answer, *allowed, record=None):
    return {"name": name, "answer": answer, "allowed": allowed, "record": record}


def changed_bytes(encoded, chance):
    data = bytearray(b64decode(encoded))
    # Most bytes belong to signatures, so the two ends get more changes.
    place = chance.choice([chance.randrange(len(data)), chance.randrange(600), -chance.randrange(1, 300)])
    flipped = bytes([data[place] ^ 1 << chance.randrange(8)])
    data[place : place + 1 or None] = chance.choice([flipped, flipped, b"", flipped * 2])
    return text(data)


def fields_of(value):
    for name, each in value.items():
        yield value, name
        if isinstance(each, dict):
            yield from fields_of(each)


def changed_fields(answer, others, chance):
    answer = copy.deepcopy(answer | chance.choice([{}, {"act": "YES"}]))
    for _ in range(chance.randint(1, 3)):
        owner, name = chance.choice(list(fields_of(answer)))
        borrowed = [value[name] for other in others for value, field in fields_of(other) if field == name]
        owner[name] = copy.deepcopy(chance.choice(chance.choice([ODD_VALUES, borrowed or ODD_VALUES])))
        if chance.random() < 0.3:
            del owner[name]
    return answer


def changes_of(name, answer, act, others):
    record = answer.get("record")
    yield case(name, answer, act, record=record)
    yield case(f"{name}, opposite act", answer | {"act": "NO" if act == "YES" else "YES"}, "REFUSED")
    yield case(f"{name}, other key", answer | {"key": "other"}, "REFUSED")
    yield case(f"{name}, other data", answer, "REFUSED", record=(record or forger.RECORD) | {"data": {}})
    bare = {field: value for field, value in answer.items() if field not in ("record", "key")} | {"act": "YES"}
    yield case(
        f"{name}, other key alone", bare | {"kind": (record or answer)["kind"], "key": "other"}, "REFUSED", "INCOMPLETE"
    )
    for other in others if act != "YES" else []:
        review = other.get("review", {}) | {"answer": "APPROVE"}
        yield case(f"{name}, ruling of {other['id']}", bare | {"review": review}, "REFUSED")
    for seed in range(SEEDS):
        chance = random.Random(f"{name} {seed}")
        yield case(f"{name}, bytes {seed}", answer | {"proof": changed_bytes(answer["proof"], chance)}, "REFUSED")
        changed = changed_fields(answer, others, chance)
        # An approved record with a key has its YES under a new id, which a change may borrow.
        is_claim = any(
            each["proof"] == changed.get("proof") and each.get("record") == record and each["accepted"]
            for each in others
        )
        allowed = ("REFUSED", "INCOMPLETE", "NO", "YES" if is_claim else act)
        yield case(f"{name}, fields {seed}", changed, *allowed, record=record)


@pytest.mark.parametrize("release", RELEASED)
def test_answers_of_a_release_verify_and_no_change_gives_a_false_yes(release, wrong_results):
    acts = RELEASED[release]
    answers = {name: json.loads((FIXTURES / release / f"{name}.json").read_bytes()) for name in acts}
    cases = [each for name in acts for each in changes_of(name, answers[name], acts[name], answers.values())]
    assert wrong_results(network_of(FIXTURES / release), cases) == {}


def test_a_masked_answer_of_release_0_4_0_proves_its_plain_record():
    verifier = Verifier(network_of(FIXTURES / "b5ac8780")[0])
    answer = json.loads((FIXTURES / "b5ac8780/masked.json").read_bytes())
    proved = verifier.verify(answer, record=answer["plain"]["record"])
    assert proved.verified
    assert proved.plain_key == "T-1"
    assert proved.plain["data"]["customer"] == "Zoë Müller"
    answer["plain"]["record"]["data"]["customer"] = "Eve"
    with pytest.raises(PqError):
        verifier.verify(answer)


def test_real_signatures_prove_only_what_a_quorum_has_approved_in_its_epoch(wrong_results):
    keyless = {"kind": "order", "data": {}}
    not_executed = (1, 0, 9)
    cases = [
        case("quorum", certified(), "YES"),
        case("new keys", certified(index=11, epoch=1), "YES"),
        case("two commits", certified(is_linked=True), "YES"),
        case("unlinked commits", certified(is_linked=False), "REFUSED CERTIFICATE_LINK"),
        case("2f + 1 below a quorum", certified(signers=[0, 3]), "REFUSED CERTIFICATE_STAKE"),
        case("most members", certified(signers=[0, 1, 2]), "REFUSED CERTIFICATE_STAKE"),
        case("no signer", certified(signers=[]), "REFUSED"),
        case("signer twice", certified(signers=[3, 3]), "REFUSED CERTIFICATE_SIGNER"),
        case("other chain", certified(chain=bytes(32)), "REFUSED CERTIFICATE_CHAIN"),
        case("old keys", certified(index=11, epoch=1, keys=forger.KEYS[0]), "REFUSED CERTIFICATE_SIGNATURE"),
        case("after the epoch", certified(index=11), "REFUSED CERTIFICATE_OUTSIDE_EPOCH"),
        case("before the epoch", certified(index=10, epoch=1), "REFUSED CERTIFICATE_OUTSIDE_EPOCH"),
        case("not executed", certified(result=not_executed), "REFUSED PROOF_MISMATCH"),
        case("split", certified(result=(4, 4)) | {"act": "NO"}, "INCOMPLETE"),
        case("timeout", certified(result=(4, 3)) | {"act": "NO"}, "NO"),
        case("seal", sealed(), "YES"),
        case("later seal", sealed(signing_epoch=1), "YES"),
        case("earlier seal", sealed(index=11, epoch=1), "REFUSED PROOF_SEAL_RANGE"),
        case("seal after the epoch", sealed(index=11), "REFUSED"),
        case("seal of few", sealed(signers=[0, 3]), "REFUSED PROOF_SEAL_STAKE"),
        case("seal of another chain", sealed(chain=bytes(32)), "REFUSED PROOF_SEAL_CHAIN"),
        case("ruling", ruled(keyless), "YES"),
        case("ruling with a key", ruled(forger.RECORD), "REFUSED PROOF_MISMATCH"),
        case("rejected ruling", ruled(keyless, (2,)), "REFUSED PROOF_MISMATCH"),
        case("second ruling", ruled(keyless, not_executed), "REFUSED PROOF_MISMATCH"),
    ]
    assert wrong_results((forger.GENESIS, forger.epochs()), cases) == {}


def masked_cases(vector):
    name = vector["name"]
    plain = vector["plain"]
    other = plain | {"data": plain["data"] | {"name": "Eve"}}
    bare = certified(vector["masked"])
    answer = bare | {"plain": {"record": plain, "salt": vector["salt"]}}
    yield case(name, answer, "YES", record=plain)
    yield case(f"{name}, masked form", answer, "YES", record=vector["masked"])
    yield case(f"{name}, at another member", bare, "YES")
    yield case(f"{name}, undisclosed", bare, "REFUSED", record=plain)
    yield case(f"{name}, other record", answer, "REFUSED", record=other)
    yield case(f"{name}, other key", answer | {"plainKey": "other"}, "REFUSED PROOF_MISMATCH")
    yield case(f"{name}, key alone", bare | {"plainKey": "other"}, "INCOMPLETE", "REFUSED PROOF_INCOMPLETE")
    yield case(f"{name}, no record", answer | {"record": None}, "REFUSED PROOF_MISMATCH")
    edited = answer | {"plain": answer["plain"] | {"record": other}}
    yield case(f"{name}, edited", edited, "REFUSED PROOF_MISMATCH")
    for seed in range(SEEDS):
        changed = changed_fields(edited, [answer], random.Random(f"{name} {seed}"))
        yield case(f"{name}, fields {seed}", changed, "REFUSED", record=other)


def test_a_masked_record_proves_only_its_own_plain_record(wrong_results):
    vectors = json.loads((ROOT / "test/member/masks/mask-vectors.json").read_bytes())["records"]
    cases = [each for vector in vectors for each in masked_cases(vector)]
    outer = {"kind": "masked.card", "data": {"amount": 1, "items": [{"a": 1}], "card": "own-" + "A" * 22}}
    cases.append(case("same open values", disclosed(outer, outer), "YES"))
    lies = [{"amount": 9}, {"amount": True}, {"items": [{"a": 1, "b": 2}]}, {"items": [{"a": 1}, 2]}, {"card": None}]
    for lie in [{"key": "A"}, {"kind": "masked.loan"}, *({"data": outer["data"] | data} for data in lies)]:
        cases.append(case(str(lie), disclosed(outer, outer | lie), "REFUSED PROOF_MISMATCH"))
    cases.append(case("plain kind", disclosed(forger.RECORD, forger.RECORD), "REFUSED PROOF_MISMATCH"))
    assert wrong_results((forger.GENESIS, b""), cases) == {}


def test_a_remembered_certificate_ends_with_its_epoch():
    verifier = Verifier(forger.GENESIS)
    late = certified(index=11)
    assert verifier.verify(late).act == "YES"
    verifier.follow(forger.epochs())
    with pytest.raises(PqError, match="^CERTIFICATE_OUTSIDE_EPOCH"):
        verifier.verify(late)


def test_a_forged_chain_of_epochs_adds_no_committee():
    verifier = Verifier(forger.GENESIS)
    valid = text(forger.epochs())
    changed = [b64decode(changed_bytes(valid, random.Random(seed))) for seed in range(SEEDS)]
    for chain in [forger.epochs(0), forger.epochs(0, closes=False), forger.epochs(signers=[3]), *changed]:
        with pytest.raises(PqError):
            verifier.follow(chain)
    assert verifier.epoch == 0


@pytest.mark.parametrize(
    ("words", "said"),
    [
        ("answers/next-epoch.json --epochs epochs.bin", "VERIFIED YES"),
        ("answers/open.json", "INCOMPLETE NOT_YET"),
        ("answers/approved.json --id 00", "REFUSED PROOF_ID"),
        ("answers/covered.json", "REFUSED PROOF_UNSUPPORTED: This package cannot check a proof for a checkpoint"),
        ("answers/approved.json --checkpoint checkpoint.json", "REFUSED PROOF_UNSUPPORTED"),
        ("epochs.bin", "REFUSED FILE_JSON"),
    ],
)
def test_the_command_exits_with_0_only_for_a_verified_answer(words, said):
    command = [sys.executable, "-m", "photon_quasar", "verify", "--genesis", "genesis.json", *words.split()]
    done = subprocess.run(command, cwd=FIXTURES / "4606d6c0", capture_output=True, text=True)
    assert done.stdout.startswith(said)
    assert done.returncode == (0 if said.startswith("VERIFIED") else 1)
