"""Answers of the API, and what their proofs show. See docs/protocol.md, section 13."""

import json
import math
import struct
from base64 import b64decode
from collections import deque
from collections.abc import Iterator
from contextlib import nullcontext
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path
from typing import IO, Any

from ._errors import PqError, reading
from ._masks import is_plain_of, needs_mask
from ._period import Period, PeriodReader, naming, time_ms
from ._proofs import (
    DECISIONS,
    POOLED_RECORD,
    QUORUM_RECORD,
    REASONS,
    RULING_KEY,
    RULING_KIND,
    Chain,
    Decision,
    require,
    sha3,
)
from ._records import Json, canonical, plain_record
from ._votes import SignedVote, agree, signed_votes

SHOWN = ("decision", "reason", "kind", "key", "cursor", "record")
HEAD = struct.Struct("<BHQIII")


@dataclass(frozen=True)
class LimitState:
    """A declared limit that has too little room for a record.

    Only a caller that may see all records gets `room`. `resets` is the start of the next period, in ISO 8601.
    """

    room: float | None = None
    resets: str | None = None


@dataclass(frozen=True)
class Cause:
    """Why a record has no YES. It is the word of the member that took the record, and no proof covers it."""

    code: str
    field: str | None = None
    rule: str | None = None
    model: str | None = None
    message: str | None = None
    limit: LimitState | None = None
    members: tuple[str, ...] = ()


@dataclass(frozen=True)
class Answer:
    """The outcome of a proposal. Test `act`, which is YES, NO or NOT_YET.

    `verified` says that proofs show `act`. `raw` is the node's whole answer, also with fields that no proof covers.
    For a masked kind, `key` and `record` are masked. Their owner also gets `plain_key` and the record `plain`.
    `signed_votes` are those of an answer with `signedVotes`. `verified` is false if they lack needed approvals.
    After a veto, `id` is empty and `decision` is REFUSED.
    """

    id: str
    act: str
    verified: bool
    decision: str | None
    reason: str | None
    kind: str | None
    key: str | None
    cursor: str | None
    record: Json | None
    raw: Json = field(repr=False)
    plain_key: str | None = field(default=None, repr=False)
    plain: Json | None = field(default=None, repr=False)
    signed_votes: list[SignedVote] | None = field(default=None, repr=False)
    cause: Cause | None = None


def shown_in(raw: Json) -> Json:
    plain = raw.get("plain", {}).get("record")
    plain_key = plain.get("key") if plain else raw.get("plainKey")
    return {name: raw.get(name) for name in SHOWN} | {"plain": plain, "plain_key": plain_key}


def cause_in(raw: Json) -> Cause | None:
    said = raw.get("cause") if raw.get("act") != "YES" else None
    if not said:
        return None
    limit = LimitState(*map(said["limit"].get, ("room", "resets"))) if "limit" in said else None
    members = tuple(said.get("members", ()))
    field, rule, model, message = map(said.get, ("field", "rule", "model", "message"))
    return Cause(said["code"], field, rule, model, message, limit, members)


def vetoed(record: Json, refused: Json) -> Answer:
    """A veto is the member's own NO. The record is no proposal then."""
    cause = {"code": "VETO", "rule": refused.get("rule"), "message": refused["message"]}
    if "limit" in refused:
        cause["limit"] = refused["limit"]
    raw = {"id": "", "state": "FINAL", "act": "NO", "decision": "REFUSED", "cause": cause}
    return unverified(raw | {name: record[name] for name in ("kind", "key") if name in record})


def unverified(raw: Json) -> Answer:
    return Answer(raw["id"], raw["act"], verified=False, raw=raw, cause=cause_in(raw), **shown_in(raw))


def match(holds: object, name: str) -> None:
    require(holds, "PROOF_MISMATCH", f'The proof does not show the field "{name}"')


def milliseconds(time: str) -> int:
    return round(datetime.fromisoformat(time).timestamp() * 1000)


def is_accepted(decision: Decision) -> bool:
    return DECISIONS[decision.decision] == "APPROVED" and not decision.receipt


def cursor_of(decision: Decision) -> str:
    return f"{decision.commit:012}-{decision.position:08}"


def key_hash(kind: str, key: str | None) -> bytes:
    match("\0" not in kind, "kind")
    if key is None:
        return b""
    if kind == RULING_KIND and RULING_KEY.fullmatch(key):
        return sha3(b"pq/ruling/key/1", key.encode())
    return sha3(b"pq/record/key/1", kind.encode(), b"\0", key.encode())


def sender_of(decision: Decision, head: str | None) -> Any:
    """The proved hash of a record's key. It is empty without a key, and None if nothing shows it."""
    if head is None:
        return decision.sender
    data = b64decode(head)
    match(sha3(b"\0", data) == decision.id, "evidence")
    _, kind, _, start, end, _ = HEAD.unpack_from(data)
    return data[start:end] if kind in (QUORUM_RECORD, POOLED_RECORD) else None


def decided_record(answer: Json, expected: Json | None) -> Json | None:
    """The record that must hash to the id. A masked one is held against the plain values of the answer."""
    if "plain" not in answer:
        require("plainKey" not in answer, "PROOF_INCOMPLETE", 'Without the field "plain", no proof shows the plain key')
        return expected or answer.get("record")
    plain = answer["plain"]["record"]
    if expected and needs_mask(expected):
        match(canonical(plain) == canonical(expected), "plain")
        expected = None
    masked = expected or answer.get("record")
    match(masked and is_plain_of(masked, answer["plain"]), "plain")
    match(answer.get("plainKey", plain.get("key")) == plain.get("key"), "plainKey")
    return masked


class Verifier:
    """Checks answers offline. `genesis` is the genesis document or its file, from a source that you trust."""

    def __init__(self, genesis: Json | str | Path) -> None:
        with reading("GENESIS_FIELD", "Give the network's genesis.json."):
            document = genesis if isinstance(genesis, dict) else json.loads(Path(genesis).read_bytes())
            self._chain = Chain(document)
            state = document["application"].get("state")
            records = (state.get("records") if isinstance(state, dict) else None) or {}
            self._keep_ms: float = records.get("keepBodiesMs", math.inf)
            self._rules = document["application"].get("decide", {})
        self.chain_id = self._chain.id.hex()

    @property
    def epoch(self) -> int:
        """The newest epoch whose committee is known."""
        return len(self._chain.committees) - 1

    @reading("PROOF_MALFORMED", "The chain of epochs cannot be read: get it again.")
    def follow(self, epochs: bytes) -> None:
        """Learns later committees from the bytes that `pq committee chain` writes."""
        self._chain.follow(epochs)

    @reading("PROOF_MALFORMED", "The answer cannot be read: do not act on it.")
    def verify(self, answer: Json, *, id: str | None = None, record: Json | None = None, proof: bytes = b"") -> Answer:
        """Checks an answer with its proof, or raises PqError. It must be about `id` and `record`, if you give them.

        `proof` is for a caller that has the bytes of the answer's proof already.
        """
        require(proof or answer.get("proof"), "PROOF_NONE", "There is no proof")
        decision = self._chain.decision(proof or b64decode(answer["proof"]))
        require(id is None or id.lower() == decision.id.hex(), "PROOF_ID", "The proof is about another proposal")
        facts = {
            "id": decision.id.hex(),
            "state": "FINAL",
            "accepted": is_accepted(decision),
            "decision": DECISIONS[decision.decision],
            "reason": REASONS[decision.reason],
            "confidence": decision.confidence / 10_000,
            "commit": str(decision.commit),
        }
        # In a stream, the answer of a ruling has the place of that ruling.
        if facts["decision"] != "EXPIRED" or "review" not in answer:
            facts["cursor"] = cursor_of(decision)
        if "decideTime" in answer:
            match(milliseconds(answer["decideTime"]) == decision.time_ms, "decideTime")

        sender = sender_of(decision, answer.get("evidence", {}).get("head"))
        record = decided_record(answer, None if record is None else plain_record(record))
        if record is not None:
            match(self.record_id(record, answer) == decision.id, "record")
            sender = key_hash(record["kind"], record.get("key"))
            facts |= {"record": record, "kind": record["kind"], "key": record.get("key")}
        elif "key" in answer:
            require(sender is not None, "PROOF_INCOMPLETE", "No proof shows the key")
            match(sender == key_hash(answer["kind"], answer["key"]), "key")
        for name, value in facts.items():
            match(answer.get(name, value) == value, name)

        proved, ruling = self._act(answer, decision, sender)
        act = answer.get("act", proved or "NOT_YET")
        match(act == "YES" if proved == "YES" else act in ("NO", "NOT_YET"), "act")
        shown = answer | facts | {"act": act}
        if ruling:
            shown["cursor"] = cursor_of(ruling)
        if record is None and "key" not in answer:
            shown["kind"] = None
        votes, is_whole = None, True
        if answer.get("signedVotes") not in (None, "", []):
            votes, is_whole = signed_votes(self._chain, decision, b64decode(answer["signedVotes"], validate=True))
            match(agree(answer.get("votes") or [], votes), "votes")
        verified = act == proved and is_whole
        return Answer(
            shown["id"], act, verified, raw=answer, signed_votes=votes, cause=cause_in(answer), **shown_in(shown)
        )

    def verify_period(
        self,
        file: str | Path | IO[bytes] | list[str] | list[Path],
        *,
        since: str | datetime | None = None,
        until: str | datetime | None = None,
    ) -> Period:
        """Checks the file of `pq proof --since`, or raises PqError. It must cover any `since` and `until`.

        A list of files is one period. The files must join, and the oldest comes first.
        `decisions()` of the result reads and checks the files again, and yields a dict for each decision on a record.
        """
        files: list[Any] = list(file) if isinstance(file, list) else [file]
        require(files, "FILE_EMPTY", "The list has no files")

        def rows(reader: PeriodReader, is_again: bool) -> Iterator[Json]:
            for each in files:
                with (
                    naming(each) if len(files) > 1 else nullcontext(),
                    reading("PERIOD_FORMAT", "The file cannot be read."),
                    Path(each).open("rb") if isinstance(each, str | Path) else nullcontext(each) as lines,
                ):
                    if is_again:
                        lines.seek(0)
                    yield from reader.read(lines)

        def decisions() -> Iterator[Json]:
            again = PeriodReader(self._chain, self.record_id, self._keep_ms)
            yield from map(first.with_ruling, rows(again, True))
            if again.result(decisions) != period:
                raise PqError("PERIOD_CHANGED", "The file has changed since its check: check it again.")

        first = PeriodReader(self._chain, self.record_id, self._keep_ms)
        deque(rows(first, False), maxlen=0)
        period = first.result(decisions)
        with reading("USAGE_TIME", "Give a time such as 2026-01-31 (UTC) or 2026-01-31T12:00+01:00."):
            begins_late = since is not None and time_ms(since) < time_ms(period.since)
            ends_early = until is not None and time_ms(until) > time_ms(period.until)
        if begins_late or ends_early:
            proved = f"from {period.since} until {period.until}"
            later = ", after a later decision" if period.ends_early else ""
            raise PqError("PERIOD_SHORT", f"The proofs cover only the time {proved}. Get the whole period{later}.")
        return period

    def _act(self, answer: Json, decision: Decision, sender: bytes | None) -> tuple[str | None, Decision | None]:
        """The act that the proofs show, and the ruling that gave a YES."""
        if REASONS[decision.reason] != "SPLIT":
            return "YES" if is_accepted(decision) else "NO", None
        review = answer.get("review", {})
        evidence = answer.get("evidence", {})
        if "evidence" in review:
            verdict = review.get("answer") or evidence["answer"]
            ruling = self._ruling(decision, verdict, review["evidence"])
            if verdict == "REJECT":
                return "NO", None
            if verdict == "APPROVE" and sender == b"":
                return "YES", ruling
        if "rejection" in evidence:
            self._ruling(decision, "REJECT", evidence["rejection"])
            return "NO", None
        if "winnerProof" in evidence:
            winner = self._chain.decision(b64decode(evidence["winnerProof"]))
            match(is_accepted(winner) and winner.id.hex() == answer.get("winner", winner.id.hex()), "winner")
            if sender and sender == sender_of(winner, evidence.get("winnerHead")):
                return "NO", None
        return None, None

    def _ruling(self, undecided: Decision, verdict: str, evidence: Json) -> Decision:
        data = {"of": undecided.id.hex(), "answer": verdict.lower(), "attempt": evidence.get("attempt", 0)}
        record = {"kind": RULING_KIND, "key": data["of"], "data": data}
        ruling = self._chain.decision(b64decode(evidence["proof"]))
        match(is_accepted(ruling) and ruling.id == self.record_id(record, evidence), "review")
        return ruling

    def record_id(self, record: Json, values: Json) -> bytes:
        """The id of a record with the `salt` and the `expireTime` of `values`."""
        require("salt" in values and "expireTime" in values, "PROOF_INCOMPLETE", "The salt or the expiry is missing")
        salt = b64decode(values["salt"])
        match(len(salt) == 16, "salt")
        body = salt + canonical(record)
        sender = key_hash(record["kind"], record.get("key"))
        kind = POOLED_RECORD if self._rules.get(record["kind"]) == "pooled" else QUORUM_RECORD
        body_at = HEAD.size + len(sender)
        head = HEAD.pack(1, kind, milliseconds(values["expireTime"]), HEAD.size, body_at, body_at + len(body))
        return sha3(b"\0", head, sender, sha3(body))
