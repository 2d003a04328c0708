"""Certificates, seals, epochs and Merkle paths, as docs/protocol.md defines them in sections 1, 6, 9 and 12."""

import hashlib
import re
import struct
import threading
from bisect import bisect_right
from collections import namedtuple
from collections.abc import Sequence
from functools import lru_cache
from itertools import pairwise
from typing import Any

import rfc8785
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.mldsa import MLDSA65PublicKey

from ._errors import PqError

VERSION = 2
MAX_PROOF_BYTES = 2**20
REMEMBERED_CERTIFICATES = 32
REMEMBERED_LAYOUTS = 8
REMEMBERED_NODES = 4096
PROOF_FIXED_BYTES = 56
ARCHIVE_PROOF_FIXED_BYTES = 32
BALLOTS_AT = 104
DECISIONS = {1: "APPROVED", 2: "REJECTED", 3: "CONFLICT", 4: "EXPIRED"}
REASONS = ["QUORUM", "MALFORMED", "CLAIMED", "TIMEOUT", "SPLIT", "EPOCH", "POOLED"]
RULING_KIND = "pq.ruling"
RULING_KEY = re.compile("[0-9a-f]{64}|begin/.*", re.DOTALL)
QUORUM_RECORD = 64
POOLED_RECORD = 65
UNSUPPORTED = {28: "a proof for a checkpoint", 24: "the proof of a shared model", 8: "a bare certificate"}
LEAF = struct.Struct("<32sBBHI")
COMMIT = struct.Struct("<Q32sI34xQ32x32s64xI32s32s32s")

Commit = namedtuple("Commit", "number previous round time_ms decisions_root epoch committee next_committee chain")
SealHead = namedtuple("SealHead", "chain signing_epoch epoch first last time_ms entries digest root")
Committee = namedtuple("Committee", "first_commit stakes keys names required")
# Only an archive proof shows the ballots and the sender, which is the hash of the record's key. It lacks the round.
Decision = namedtuple(
    "Decision", "id decision reason confidence receipt commit position time_ms sender epoch round ballots"
)


def sha3(*parts: bytes) -> bytes:
    return hashlib.sha3_256(b"".join(parts)).digest()


def require(holds: object, code: str, fault: str) -> None:
    if not holds:
        raise PqError(code, f"{fault}: do not act on this answer.")


@lru_cache(REMEMBERED_LAYOUTS)
def parsed_layout(layout: str) -> tuple[struct.Struct, list[int]]:
    places = [place for place, form in enumerate(layout.split()) if form == "*"]
    return struct.Struct("<" + layout.replace("*", "I")), places


def container(data: bytes, layout: str) -> list[Any]:
    """The fields of an SSZ container. The layout has the formats of `struct`, and * for a field of variable size."""
    fixed, places = parsed_layout(layout)
    fields = list(fixed.unpack_from(data))
    offsets = [fields[place] for place in places] + [len(data)]
    require(offsets[0] == fixed.size and offsets == sorted(offsets), "SSZ_OFFSET", "The encoding is not canonical")
    for place, (start, end) in zip(places, pairwise(offsets), strict=True):
        fields[place] = data[start:end]
    return fields


def variable_items(data: bytes) -> list[bytes]:
    return container(data, "* " * (min(int.from_bytes(data[:4], "little"), len(data)) // 4))


def fixed_items(data: bytes, size: int) -> list[bytes]:
    return [item for (item,) in struct.iter_unpack(f"{size}s", data)]


@lru_cache(REMEMBERED_NODES)
def parent(left: bytes, right: bytes) -> bytes:
    """The paths of one batch share most of their nodes."""
    return sha3(b"\1", left, right)


def merkle_root(leaf: bytes, position: int, count: int, path: bytes) -> bytes:
    return root_above(sha3(b"\0", leaf), position, count, path)


def root_above(node: bytes, position: int, count: int, path: bytes) -> bytes:
    """`node` is the hash of a leaf."""
    require(position < count, "PROOF_POSITION", "The path begins outside its tree")
    siblings = fixed_items(path, 32)
    width = count
    while width > 1:
        if position % 2:
            node = parent(siblings.pop(0), node)
        elif position + 1 < width:
            node = parent(node, siblings.pop(0))
        position //= 2
        width = (width + 1) // 2
    require(not siblings, "PROOF_PATH", "The path is too long")
    return sha3(b"\2", struct.pack("<I", count), node)


def root_of(leaves: Sequence[bytes]) -> bytes:
    """The root of a whole tree."""
    nodes = [sha3(b"\0", leaf) for leaf in leaves]
    while len(nodes) > 1:
        # A last node without a partner moves up unchanged.
        pairs = [sha3(b"\1", left, right) for left, right in zip(nodes[::2], nodes[1::2], strict=False)]
        nodes = pairs + nodes[2 * len(pairs) :]
    return sha3(b"\2", struct.pack("<I", len(leaves)), nodes[0] if nodes else bytes(32))


def quorum_of(stakes: Sequence[int]) -> int:
    return sum(stakes) - (sum(stakes) - 1) // 3


def required_of(stakes: Sequence[int], per_mille: int) -> int:
    return max(quorum_of(stakes), (sum(stakes) * per_mille + 999) // 1000)


class Chain:
    """The committees of one network, and the decisions that they have signed."""

    def __init__(self, genesis: dict[str, Any]) -> None:
        if genesis["version"] != VERSION:
            raise PqError("GENESIS_VERSION", f"This package reads protocol {VERSION}: use the network's release.")
        self.id = sha3(rfc8785.dumps(genesis))
        stakes = [each["stake"] for each in genesis["validators"]]
        keys = [bytes.fromhex(each["publicKey"]) for each in genesis["validators"]]
        names = [each["name"] for each in genesis["validators"]]
        required = required_of(stakes, genesis["parameters"]["requiredVotesPerMille"])
        self.committees = [Committee(1, stakes, keys, names, required)]
        self._lock = threading.Lock()
        self._certified = lru_cache(REMEMBERED_CERTIFICATES)(self._check_certificate)

    def follow(self, chain: bytes) -> None:
        for link in variable_items(container(chain, "*")[0]):
            certificate, members = container(link, "* *")
            commit, *later = self.commits(certificate)
            require(not later and commit.next_committee != commit.committee, "CLOSING_NOT_LAST", "No epoch ends here")
            require(sha3(members) == commit.next_committee, "CLOSING_COMMITTEE", "The commit names other members")
            encoded, _, per_mille, _ = container(members, "* H H 16s")
            validators = [container(each, "* Q 1952s 64s") for each in variable_items(encoded)]
            names, stakes, keys, _ = zip(*validators, strict=True)
            required = required_of(stakes, per_mille)
            committee = Committee(commit.number + 1, stakes, keys, [name.decode() for name in names], required)
            with self._lock:
                if commit.epoch + 1 == len(self.committees):
                    self.committees.append(committee)
            require(self.committees[commit.epoch + 1] == committee, "CLOSING_COMMITTEE", "An epoch has two ends")

    def decision(self, proof: bytes) -> Decision:
        require(len(proof) <= MAX_PROOF_BYTES, "PROOF_MALFORMED", "The proof is too large")
        form = int.from_bytes(proof[:4], "little")
        if form in UNSUPPORTED:
            raise PqError("PROOF_UNSUPPORTED", f"This package cannot check {UNSUPPORTED[form]}: use pq verify.")
        if form == ARCHIVE_PROOF_FIXED_BYTES:
            return self._archived(proof)
        certificate, leaf, position, count, path = container(proof, "* 40s I I *")
        commit = self.commits(certificate)[0]
        root = merkle_root(leaf, position, count, path)
        require(root == commit.decisions_root, "PROOF_ROOT", "The commit does not have this decision")
        return Decision._make(
            (*LEAF.unpack(leaf), commit.number, position, commit.time_ms, None, commit.epoch, commit.round, None)
        )

    def epoch_at(self, commit: int) -> int:
        """The known epoch that has a commit."""
        return max(0, bisect_right(self.committees, commit, key=lambda each: each.first_commit) - 1)

    def sealed(self, seal: bytes) -> SealHead:
        data, signatures = container(seal, "136s *")
        head = SealHead(*struct.unpack("<32sIIQQQQ32s32s", data))
        require(head.chain == self.id, "PROOF_SEAL_CHAIN", "The seal belongs to another network")
        require(head.epoch <= head.signing_epoch, "PROOF_SEAL_RANGE", "The seal has another range")
        signed = [(author, signature, sha3(data)) for author, signature in struct.iter_unpack("<H3309s", signatures)]
        self._check_quorum(head.signing_epoch, signed, b"photon-quasar/archive/1", "PROOF_SEAL")
        self._check_range(head.epoch, head.first, head.last)
        return head

    def _archived(self, proof: bytes) -> Decision:
        seal, entry, *paths = container(proof, "* * I I * I I *")
        head = self.sealed(seal)
        leaf, commit, position, time_ms, key_hash = struct.unpack_from("<40sQIQ8x32s", entry)
        require(head.first <= commit <= head.last, "PROOF_SEAL_RANGE", "The seal has another range")
        page = merkle_root(entry, *paths[:3])
        require(merkle_root(page, *paths[3:]) == head.root, "PROOF_ROOT", "The segment does not have this decision")
        sender = key_hash if any(key_hash) else b""
        ballots = [ballot for (ballot,) in struct.iter_unpack("<H", entry[BALLOTS_AT:])]
        return Decision._make((*LEAF.unpack(leaf), commit, position, time_ms, sender, head.epoch, None, ballots))

    def commits(self, certificate: bytes) -> list[Commit]:
        commits = self._certified(certificate)
        # This check is not remembered, because the end of the epoch may become known later.
        self._check_range(commits[0].epoch, commits[0].number, commits[-1].number)
        return commits

    def _check_certificate(self, certificate: bytes) -> list[Commit]:
        encoded, entries = container(certificate, "* *")
        commits = [Commit(*fields) for fields in COMMIT.iter_unpack(encoded)]
        digests = [sha3(b"pq/commit/1", each) for each in fixed_items(encoded, COMMIT.size)]
        epoch = commits[0].epoch
        require(all(each.chain == self.id for each in commits), "CERTIFICATE_CHAIN", "The proof is of another network")
        for place, commit in enumerate(commits[1:]):
            follows = commit.previous == digests[place] and commit.number == commits[place].number + 1
            require(follows and commit.epoch == epoch, "CERTIFICATE_LINK", "The commits form no chain")
        vote = struct.pack("<Q32s", commits[-1].number, digests[-1])
        signed = []
        for entry in variable_items(entries):
            fields, hashes, votes, signature = container(entry, "125s 64s * 3309s")
            *origin, author = struct.unpack_from("<B32sI4xH", fields)
            require(origin == [VERSION, self.id, epoch], "CERTIFICATE_CHAIN", "A header is of another network or epoch")
            require(vote in fixed_items(votes, 40), "CERTIFICATE_VOTE_MISSING", "A header does not list the commit")
            signed.append((author, signature, sha3(b"pq/header/1", fields, hashes, sha3(votes))))
        self._check_quorum(epoch, signed, b"photon-quasar/header/1", "CERTIFICATE")
        return commits

    def _check_quorum(self, epoch: int, signed: list[tuple[int, bytes, bytes]], context: bytes, prefix: str) -> None:
        if epoch >= len(self.committees):
            raise PqError("CERTIFICATE_EPOCH", f"Epoch {epoch} is unknown: give the file of pq committee chain.")
        _, stakes, keys, *_ = self.committees[epoch]
        authors = [author for author, _, _ in signed]
        require(authors == sorted(set(authors)), f"{prefix}_SIGNER", "The signers are repeated or out of order")
        quorum = quorum_of(stakes)
        require(sum(stakes[each] for each in authors) >= quorum, f"{prefix}_STAKE", "The signers are no quorum")
        try:
            for author, signature, digest in signed:
                MLDSA65PublicKey.from_public_bytes(keys[author]).verify(signature, digest, context)
        except InvalidSignature:
            raise PqError(f"{prefix}_SIGNATURE", "A signature is wrong: do not act on this answer.") from None

    def _check_range(self, epoch: int, first: int, last: int) -> None:
        committee, *following = self.committees[epoch : epoch + 2]
        is_inside = committee.first_commit <= first and all(last < each.first_commit for each in following)
        require(is_inside, "CERTIFICATE_OUTSIDE_EPOCH", f"Keys of epoch {epoch} have signed outside that epoch")
