"""A committee whose keys the tests hold, so that they can sign what no honest validator would."""

import struct
from base64 import b64encode
from hashlib import sha3_256

import rfc8785
from cryptography.hazmat.primitives.asymmetric.mldsa import MLDSA65PrivateKey

from photon_quasar import Verifier

STAKES = [1, 1, 2, 4]
QUORUM = [2, 3]
LAST_COMMIT = 10
KEYS = [[MLDSA65PrivateKey.generate() for _ in STAKES] for _epoch in range(2)]
RECORD = {"kind": "order", "key": "A", "data": {"amount": 1}}
VALUES = {"salt": "A" * 22 + "==", "expireTime": "1970-01-01T00:00:01Z"}
PARAMETERS = {"leadersPerRound": 1, "requiredVotesPerMille": 0, "openMs": 2000, "maxExpiryMs": 60000}


def sha3(data):
    return sha3_256(data).digest()


def text(data):
    return b64encode(data).decode()


def ssz(*fields):
    """A container. A field of variable size is given in a list."""
    size = sum(4 if isinstance(each, list) else len(each) for each in fields)
    fixed = b""
    rest = b""
    for each in fields:
        fixed += struct.pack("<I", size + len(rest)) if isinstance(each, list) else each
        rest += b"".join(each) if isinstance(each, list) else b""
    return fixed + rest


def validators(epoch):
    for place, key in enumerate(KEYS[epoch]):
        public = key.public_key().public_bytes_raw().hex()
        keys = {"publicKey": public, "ed25519Key": public[:64], "gateKey": public[64:128]}
        yield {"name": f"v{place}", "stake": STAKES[place], **keys}


def members(epoch):
    items = []
    for each in validators(epoch):
        keys = bytes.fromhex(each["publicKey"] + each["ed25519Key"] + each["gateKey"])
        items.append([ssz([each["name"].encode()], struct.pack("<Q", each["stake"]), keys)])
    return ssz([ssz(*items)], struct.pack("<HHQQ", *PARAMETERS.values()))


GENESIS = {
    "version": 2,
    "chainName": "forged",
    "timeMs": 0,
    "validators": list(validators(0)),
    "parameters": PARAMETERS,
    "application": {"name": "modules", "state": {"records": {}}},
}
CHAIN = sha3(rfc8785.dumps(GENESIS))


def root_of(leaf):
    return sha3(b"\2\1\0\0\0" + sha3(b"\0" + leaf))


def certificate(root, index=5, epoch=0, signers=QUORUM, keys=None, chain=CHAIN, closes=False, is_linked=None):
    tail = struct.pack("<I", epoch) + sha3(members(epoch)) + sha3(members(epoch + closes)) + chain
    commits = [struct.pack("<Q110x32s64x", index, root) + tail]
    if is_linked is not None:
        previous = sha3(b"pq/commit/1" + commits[0]) if is_linked else b""
        commits.append(struct.pack("<Q32s174x", index + 1, previous) + tail)
    vote = commits[-1][:8] + sha3(b"pq/commit/1" + commits[-1])
    entries = []
    for author in signers:
        fields = struct.pack("<B32sIIH146x", 2, chain, epoch, 1, author)
        digest = sha3(b"pq/header/1" + fields + sha3(vote))
        entries.append([ssz(fields, [vote], (keys or KEYS[epoch])[author].sign(digest, b"photon-quasar/header/1"))])
    return ssz(commits, [ssz(*entries)])


def epochs(next_epoch=1, closes=True, **options):
    link = ssz([certificate(bytes(32), LAST_COMMIT, closes=closes, **options)], [members(next_epoch)])
    return ssz([ssz([link])])


def leaf_of(record, decision=1, reason=0, receipt=0):
    return struct.pack("<32sBBHI", Verifier(GENESIS).record_id(record, VALUES), decision, reason, 0, receipt)


def certified(record=RECORD, result=(), **options):
    leaf = leaf_of(record, *result)
    proof = ssz([certificate(root_of(leaf), **options)], leaf, struct.pack("<II", 0, 1), [])
    return {"id": leaf[:32].hex(), "act": "YES", "record": record, "proof": text(proof), **VALUES}


def sealed(index=5, epoch=0, signing_epoch=0, signers=QUORUM, chain=CHAIN):
    key_hash = sha3(b"pq/record/key/1order\0A")
    entry = leaf_of(RECORD) + struct.pack("<QIQQ32sH10x", index, 0, 0, 1000, key_hash, 64)
    head = struct.pack("<32sIIQQQQ32x", chain, signing_epoch, epoch, index, index, 0, 1) + root_of(root_of(entry))
    keys = KEYS[signing_epoch]
    signed = [struct.pack("<H", each) + keys[each].sign(sha3(head), b"photon-quasar/archive/1") for each in signers]
    path = [struct.pack("<II", 0, 1), []]
    return certified() | {"proof": text(ssz([ssz(head, signed)], [entry], *path, *path))}


def ruled(record, result=()):
    answer = certified(record, result=(4, 4))
    data = {"of": answer["id"], "answer": "approve", "attempt": 0}
    ruling = certified({"kind": "pq.ruling", "key": answer["id"], "data": data}, result, index=6)
    evidence = {"proof": ruling["proof"], **VALUES}
    return answer | {"review": {"state": "RULED", "answer": "APPROVE", "ruling": ruling["id"], "evidence": evidence}}


def disclosed(outer, plain):
    """An approved masked record that commits to `plain`, whatever its open values are."""
    salt = bytes(32)
    digest = text(sha3(salt + rfc8785.dumps(outer) + rfc8785.dumps(plain)))
    masked = outer | {"data": outer["data"] | {"_mask": digest}}
    return certified(masked) | {"plain": {"record": plain, "salt": text(salt)}}
