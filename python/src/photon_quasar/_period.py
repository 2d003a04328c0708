"""The file of a period, as docs/protocol.md defines it in section 16.

Each line has one spelling. So the reader writes it again from the proved values, and compares.
Several files may follow each other. They are one period if the commits whose decisions they show leave no gap.
"""

import json
import math
import re
import struct
from base64 import b64decode, b64encode
from collections import Counter, namedtuple
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from typing import IO, Any

from ._errors import PqError, reading
from ._proofs import (
    BALLOTS_AT,
    COMMIT,
    DECISIONS,
    LEAF,
    POOLED_RECORD,
    QUORUM_RECORD,
    REASONS,
    RULING_KEY,
    RULING_KIND,
    Chain,
    Commit,
    container,
    root_of,
    sha3,
    variable_items,
)
from ._records import Json, canonical

FORMAT = "pq-period"
VERSION = 1
MAX_LINE_BYTES = 8 * 2**20
MAX_COMMIT_DECISIONS = 2**20
MAX_SEGMENT_DECISIONS = 2**28
MAX_RULINGS = 1_000_000
MAX_CLOCK_ERROR_MS = 3_600_000
SALT_BYTES = 16
MAX_PATH_BYTES = 32 * 32
PAGE_ENTRIES = 256
ENTRY = struct.Struct("<40xQIQ40xHH")
BASE64 = "([A-Za-z0-9+/]+={0,2})"
PROOF_LINE = re.compile(f'\\{{"(epochs|seal|commit|certificate)":"{BASE64}"(?:,"inCheckpoint":"{BASE64}")?\\}}')
ESCAPED = re.compile("[\x7f-\x9f\u2028\u2029]")
OTHERS = {1: "payments", 2: "payments", 0x8001: "amendments"} | dict.fromkeys(range(128, 132), "learning")
VERDICTS = {1: "APPROVE", 2: "REJECT", 3: "ABSTAIN"}
ZERO_TIME = datetime(1970, 1, 1, tzinfo=UTC)
MILLISECOND = timedelta(milliseconds=1)

# The newest seal or commit. `unsigned` has the bytes of a commit that still needs its certificate.
Link = namedtuple("Link", "last epoch time_ms digest unsigned")
Place = namedtuple("Place", "commit position time_ms")
# The part of the period that the finished files prove. All decisions up to the commit `last_shown` are counted.
Proved = namedtuple("Proved", "since until ends_early last_commit last_shown")


@dataclass(frozen=True)
class Period:
    """A verified file: it has every decision from `since` until just before `until`.

    If `ends_early`, the file has asked for more, and `until` is the time of `last_commit`.
    `count` counts the decisions on clients' records, and `without_record` those whose records are deleted.
    `without_record_times` has their first and last time. `others` counts rulings, payments and the like.
    """

    since: str
    until: str
    ends_early: bool
    last_commit: int
    count: int
    without_record: int
    without_record_times: tuple[str, str] | None
    others: dict[str, int]
    decisions: Callable[[], Iterator[Json]] = field(repr=False, compare=False)


def time_text(ms: int) -> str:
    return (ZERO_TIME + ms * MILLISECOND).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def time_ms(time: str | datetime) -> int:
    """A time without a zone is in UTC."""
    moment = datetime.fromisoformat(time) if isinstance(time, str) else time
    return (moment.replace(tzinfo=moment.tzinfo or UTC) - ZERO_TIME) // MILLISECOND


def compact(value: Any) -> str:
    return json.dumps(value, separators=(",", ":"))


def decoded(text: str) -> bytes:
    check(len(text) % 4 == 0, "PERIOD_FORMAT", "A field is no base64")
    return b64decode(text)


def encoded(data: bytes) -> str:
    return b64encode(data).decode()


def check(holds: object, code: str, fault: str) -> None:
    if not holds:
        raise PqError(code, f"{fault}. Do not use this file: get it again, or from another member.")


@contextmanager
def naming(file: object) -> Iterator[None]:
    """Puts the name of a file before its errors."""
    try:
        yield
    except PqError as error:
        raise PqError(error.code, f"{str(file)!r}: {error.message}") from error


class PeriodReader:
    """Reads the files of a period. The rows of `read` are not proved until `result` has returned."""

    def __init__(self, chain: Chain, record_id: Callable[[Json, Json], bytes], keep_ms: float) -> None:
        self._chain = chain
        self._record_id = record_id
        self._keep_ms = keep_ms
        self._state = "new"
        self._count = self._without_record = 0
        self._without_record_times: tuple[str, str] | None = None
        self._others: Counter[str] = Counter()
        self._proved: Any = None
        self._withholds = False
        self.rulings: dict[str, tuple[str, int]] = {}
        self._next_file()

    def _next_file(self) -> None:
        self._since = self._until = self._epoch = 0
        self._link: Any = None
        self._cursor = Place(0, 0, 0)
        # The commits of which this file shows all decisions.
        self._first_shown = 1
        self._last_shown: float = math.inf
        self._has_record = False
        self._lacking_ms: int | None = None
        self._clear()

    def _clear(self) -> None:
        # What all waiting lines share: ("entry", epoch), or ("leaf", the commit and time that they state).
        self._waiting: Any = None
        self._waiting_count = 0
        self._earliest_ms: int | None = None
        self._leaves: list[bytes] = []
        self._pages: list[bytes] = []

    def read(self, file: IO[bytes]) -> Iterator[Json]:
        for number, raw in enumerate(iter(lambda: file.readline(MAX_LINE_BYTES + 1), b""), 1):
            try:
                with reading("PERIOD_FORMAT", "Use the file of pq proof --since, without any change."):
                    check(len(raw) <= MAX_LINE_BYTES, "PERIOD_FORMAT", "It is too long")
                    text = raw.decode("utf-8" if self._state == "reading" else "utf-8-sig", "replace")
                    text = text.removesuffix("\n").removesuffix("\r")
                    row = self._take(text) if text else None
            except PqError as error:
                raise PqError(error.code, f"Line {number}: {error.message}") from error
            if row:
                yield row
        check(self._state == "ended", "PERIOD_CUT", "The file is cut off")

    def result(self, decisions: Callable[[], Iterator[Json]]) -> Period:
        if self._withholds:
            raise PqError(
                "PERIOD_INCOMPLETE",
                f"Records are missing that the network has not deleted ({self._without_record} decisions have none). "
                "Get the period again, or from another member.",
            )
        return Period(
            since=time_text(self._proved.since),
            until=time_text(self._proved.until),
            ends_early=self._proved.ends_early,
            last_commit=self._proved.last_commit,
            count=self._count,
            without_record=self._without_record,
            without_record_times=self._without_record_times,
            others=dict(self._others),
            decisions=decisions,
        )

    def with_ruling(self, row: Json) -> Json:
        answer, commit = self.rulings.get(row["id"], (None, 0))
        if row["reason"] != "SPLIT" or row["kind"] is None or commit <= int(row["cursor"][:12]):
            return row
        # A record with a key gets its yes under another id, which has its own row.
        is_yes = row["key"] is None
        return row | {"ruling": answer, "act": "NO" if answer == "REJECT" else "YES" if is_yes else None}

    def _take(self, text: str) -> Json | None:
        is_first = self._state == "new" or text.startswith(f'{{"format":"{FORMAT}"')
        check(is_first or self._state != "ended", "PERIOD_CHANGED", "It follows the last line")
        proof = PROOF_LINE.fullmatch(text)
        if is_first:
            self._begin(text)
        elif proof and proof[1] == "seal":
            self._take_seal(decoded(proof[2]), proof[3])
        elif proof and not proof[3]:
            takers = {"epochs": self._take_epochs, "commit": self._take_commit, "certificate": self._take_certificate}
            takers[proof[1]](decoded(proof[2]))
        elif "end" in (fields := json.loads(text)):
            self._end(text)
        else:
            return self._take_entry(text, fields) if "entry" in fields else self._take_leaf(text, fields)
        return None

    def _begin(self, text: str) -> None:
        check(self._state != "reading", "PERIOD_CUT", "The file is cut off")
        self._next_file()
        fields = json.loads(text)
        check(fields.get("format") == FORMAT, "PERIOD_FORMAT", "This is not the first line of a period")
        if fields["version"] != VERSION:
            raise PqError("PERIOD_VERSION", f"This package reads version {VERSION} of the format: upgrade it.")
        if fields["chainId"] != self._chain.id.hex():
            raise PqError("PERIOD_CHAIN", "The file belongs to another network: check the genesis document.")
        self._since = time_ms(fields["since"])
        self._until = time_ms(fields["until"])
        times = {"since": time_text(self._since), "until": time_text(self._until)}
        proved = compact({"format": FORMAT, "version": VERSION, "chainId": self._chain.id.hex(), **times})
        check(text == proved, "PERIOD_FORMAT", "A program has written the file in another form")
        check(0 <= self._since < self._until, "PERIOD_FORMAT", "The times are no period")
        is_in_order = not self._proved or self._since >= self._proved.since
        check(is_in_order, "PERIOD_FORMAT", "The file begins before the first one")
        self._state = "reading"

    def _take_epochs(self, chain: bytes) -> None:
        links = variable_items(container(chain, "*")[0])
        check(links, "PERIOD_GAP", "The chain of epochs is empty")
        for link in links:
            commits = container(container(link, "* *")[0], "* *")[0]
            check(Commit(*COMMIT.unpack_from(commits)).epoch == self._epoch, "PERIOD_GAP", "An epoch is missing")
            self._epoch += 1
        self._chain.follow(chain)
        is_inside = not self._link or self._chain.epoch_at(self._link.last) == self._link.epoch
        check(is_inside, "PERIOD_CHANGED", "An earlier commit lies beyond the end of its epoch")

    def _wait(self, shared: tuple[str, Any], leaf: bytes, limit: int) -> None:
        self._waiting = self._waiting or shared
        check(self._waiting == shared, "PERIOD_GAP", "A seal or a commit is missing")
        self._waiting_count += 1
        check(self._waiting_count <= limit, "PERIOD_FORMAT", "Too many decisions wait for their proof")
        self._leaves.append(leaf)

    def _take_entry(self, text: str, fields: Json) -> Json | None:
        entry = decoded(fields["entry"])
        *where, kind, proposer = ENTRY.unpack_from(entry)
        place = Place(*where)
        epoch = self._chain.epoch_at(place.commit)
        names = self._chain.committees[epoch].names
        ballots = struct.unpack(f"<{len(names)}H", entry[BALLOTS_AT:])
        self._wait(("entry", epoch), entry, MAX_SEGMENT_DECISIONS)
        position = self._cursor.position + 1 if place.commit == self._cursor.commit else 0
        is_next = place.position == position and place.commit >= self._cursor.commit
        check(is_next, "PERIOD_GAP", "A decision is missing or repeated")
        self._cursor = place
        if self._earliest_ms is None:
            self._earliest_ms = place.time_ms
        if len(self._leaves) == PAGE_ENTRIES:
            self._end_page()
        proof = f'"entry":"{encoded(entry)}"}}'
        if not self._since <= place.time_ms < self._until:
            self._leave_out(place.commit, place.time_ms)
            self._compare(text, "{" + proof)
            return None
        row = self._row(text, fields, entry[: LEAF.size], place, kind, proof)
        votes = {name: VERDICTS.get(each >> 14, "ABSTAIN") for name, each in zip(names, ballots, strict=True) if each}
        return row and row | {"proposer": names[proposer] if proposer < len(names) else None, "votes": votes}

    def _take_leaf(self, text: str, fields: Json) -> Json | None:
        leaf = decoded(fields["leaf"])
        decided_id = LEAF.unpack(leaf)[0]
        proof = f'"leaf":"{encoded(leaf)}"}}'
        if "cursor" not in fields:
            self._wait(("leaf", None), leaf, MAX_COMMIT_DECISIONS)
            self._compare(text, "{" + proof)
            return None
        commit, position = map(int, fields["cursor"].split("-"))
        place = Place(commit, position, time_ms(fields["decideTime"]))
        self._wait(("leaf", (commit, place.time_ms)), leaf, MAX_COMMIT_DECISIONS)
        check(position == self._waiting_count - 1, "PERIOD_GAP", "A decision is missing or repeated")
        kind = None
        if "head" in fields and "record" not in fields and "proposal" not in fields:
            head = decoded(fields["head"])
            check(sha3(b"\0", head) == decided_id, "PERIOD_CHANGED", "The head is that of another proposal")
            kind = int.from_bytes(head[1:3], "little")
            proof = f'"head":"{encoded(head)}",{proof}'
        return self._row(text, fields, leaf, place, kind, proof)

    def _leave_out(self, commit: int, commit_ms: int) -> None:
        """Notes a commit whose decisions lie outside the file's period."""
        if commit_ms < self._since:
            self._first_shown = max(self._first_shown, commit + 1)
        else:
            self._last_shown = min(self._last_shown, commit - 1)

    def _require_no_record(self, proposal: bytes, decided_id: bytes) -> None:
        """A faulty member can propose bytes that only claim to be a record. They show that no record is withheld."""
        _, _, expiry_ms, _, body, signature = container(proposal, "B H Q * * *")
        head = proposal[: len(proposal) - len(body) - len(signature)]
        fault = "The bytes are those of a record, or of another proposal"
        check(sha3(b"\0", head, signature, sha3(body)) == decided_id, "PERIOD_CHANGED", fault)
        record_id = None
        with suppress(PqError), reading("PERIOD_FORMAT", "The bytes are no record."):
            values = {"salt": encoded(body[:SALT_BYTES]), "expireTime": time_text(expiry_ms)}
            record = json.loads(body[SALT_BYTES:])
            if isinstance(record["data"], dict) and record.keys() <= {"kind", "key", "data"}:
                record_id = self._record_id(record, values)
        check(record_id != decided_id, "PERIOD_CHANGED", fault)

    def _compare(self, text: str, proved: str) -> None:
        fault = "The line differs from its proof, or a program has written it in another form"
        check(text == proved, "PERIOD_CHANGED", fault)

    def _row(self, text: str, fields: Json, leaf: bytes, place: Place, kind: int | None, proof: str) -> Json | None:
        """Checks the line of a decision within the period. Returns its row, if it is about a client's record."""
        decided_id, decision, reason, confidence, receipt = LEAF.unpack(leaf)
        row: Json = {
            "id": decided_id.hex(),
            "cursor": f"{place.commit:012}-{place.position:08}",
            "decideTime": time_text(place.time_ms),
            "decision": DECISIONS[decision],
            "reason": REASONS[reason],
            "accepted": DECISIONS[decision] == "APPROVED" and not receipt,
        }
        is_malformed = row["reason"] == "MALFORMED"
        if "proposal" in fields and not is_malformed:
            proposal = decoded(fields["proposal"])
            self._require_no_record(proposal, decided_id)
            proof = f'"proposal":"{encoded(proposal)}",{proof}'
            kind = int.from_bytes(proposal[1:3], "little")
            # An approved part of an amendment has its bytes too.
            is_malformed = not (row["accepted"] and other_of(kind, None) == "amendments")
        record = None if is_malformed or "proposal" in fields else fields.get("record")
        if record is not None:
            values = {"salt": encoded(decoded(fields["salt"])), "expireTime": time_text(time_ms(fields["expireTime"]))}
            is_decided = self._record_id(record, values) == decided_id
            check(is_decided, "PERIOD_CHANGED", "The record is not the one that was decided")
            spelt = ESCAPED.sub(lambda found: f"\\u{ord(found[0]):04x}", canonical(record).decode())
            proof = f'"record":{spelt},{compact(values)[1:-1]},{proof}'
        self._compare(text, f"{compact(row)[:-1]},{proof}")
        self._has_record |= record is not None
        if self._proved and place.commit <= self._proved.last_shown:
            return None
        if other := "malformed" if is_malformed else other_of(kind, record):
            self._others[other] += 1
            if other == "rulings" and row["accepted"] and record:
                self._add_ruling(record, place.commit)
            return None
        time = row.pop("decideTime")
        if record is not None:
            self._count += 1
        else:
            # Nodes delete the oldest records first.
            self._withholds |= self._has_record
            self._lacking_ms = place.time_ms
            self._without_record += 1
            self._without_record_times = ((self._without_record_times or [time])[0], time)
        return {
            "time": time,
            **{name: (record or {}).get(name) for name in ("kind", "key", "data")},
            **row,
            "confidence": confidence / 10_000,
            # An approval without its record may be a ruling that rejects.
            "act": None if record is None or row["reason"] == "SPLIT" else "YES" if row["accepted"] else "NO",
            **dict.fromkeys(("ruling", "proposer", "votes")),
        }

    def _add_ruling(self, record: Json, commit: int) -> None:
        data = record["data"]
        if data.keys() != {"of", "answer", "attempt"} or data["of"] != record["key"]:
            return
        least = -1 if data["answer"] == "reject" else 0
        is_attempt = type(data["attempt"]) is int and least <= data["attempt"] < 2**31
        if is_attempt and data["answer"] in ("approve", "reject"):
            self.rulings[data["of"]] = (data["answer"].upper(), commit)
        if len(self.rulings) > MAX_RULINGS:
            raise PqError("PERIOD_BIG", f"The period has more than {MAX_RULINGS} rulings: ask for shorter periods.")

    def _end_page(self) -> None:
        if self._leaves:
            self._pages.append(root_of(self._leaves))
        self._leaves = []

    def _take_seal(self, seal: bytes, paths: str | None) -> None:
        head = self._chain.sealed(seal)
        for siblings in container(decoded(paths), "I I * I I *")[2::3] if paths else []:
            check(len(siblings) % 32 == 0 and len(siblings) <= MAX_PATH_BYTES, "PERIOD_FORMAT", "A path is malformed")
        is_certified = not self._link or not self._link.unsigned
        is_next = is_certified and self._waiting in (None, ("entry", head.epoch))
        check(is_next, "PERIOD_GAP", "A seal, a commit or a certificate is missing")
        self._end_page()
        # The seal before the period needs no entries.
        if self._waiting or self._link or head.time_ms >= self._since:
            is_whole = self._waiting_count == head.entries and root_of(self._pages) == head.root
            check(is_whole, "PERIOD_CHANGED", f"The decisions are not those of commits {head.first} to {head.last}")
        else:
            self._leave_out(head.last, head.time_ms)
        self._advance(head.first, Link(head.last, head.epoch, head.time_ms, head.digest, None))

    def _take_commit(self, data: bytes) -> None:
        commit = Commit(*COMMIT.unpack(data))
        stated = (commit.number, commit.time_ms) if self._since <= commit.time_ms < self._until else None
        is_whole = self._waiting in (None, ("leaf", stated)) and root_of(self._leaves) == commit.decisions_root
        check(is_whole, "PERIOD_CHANGED", f"The decisions are not those of commit {commit.number}")
        follows = not self._link or commit.previous == self._link.digest
        check(follows, "PERIOD_GAP", f"Commit {commit.number} does not follow the one before")
        if self._waiting == ("leaf", None):
            self._leave_out(commit.number, commit.time_ms)
        self._advance(
            commit.number, Link(commit.number, commit.epoch, commit.time_ms, sha3(b"pq/commit/1", data), data)
        )

    def _advance(self, first: int, link: Link) -> None:
        if self._link:
            check(
                first == self._link.last + 1, "PERIOD_GAP", f"Commit {first} does not follow commit {self._link.last}"
            )
        else:
            earliest_ms = link.time_ms if self._earliest_ms is None else self._earliest_ms
            check(first == 1 or earliest_ms < self._since, "PERIOD_GAP", f"The period may begin before commit {first}")
            self._first_shown = max(self._first_shown, first)
        self._link = link
        self._clear()

    def _take_certificate(self, certificate: bytes) -> None:
        self._chain.commits(certificate)
        first = container(certificate, "* *")[0][: COMMIT.size]
        follows = not self._waiting and self._link and self._link.unsigned == first
        check(follows, "PERIOD_GAP", "The certificate does not follow its commit")
        self._link = self._link._replace(unsigned=None)

    def _end(self, text: str) -> None:
        link = self._link
        is_proved = not self._waiting and link and not link.unsigned
        is_whole = is_proved and text == compact({"end": {"commit": link.last, "epoch": self._epoch}})
        check(is_whole, "PERIOD_GAP", "The end of the period is missing")
        check(link.time_ms >= self._since, "PERIOD_GAP", "All commits are older than the period")
        now_ms = max(time_ms(datetime.now(UTC)), link.time_ms) + MAX_CLOCK_ERROR_MS
        self._withholds |= self._lacking_ms is not None and now_ms < self._lacking_ms + self._keep_ms
        self._join(link)
        self._state = "ended"

    def _join(self, link: Link) -> None:
        last_shown = min(self._last_shown, link.last)
        proved = Proved(self._since, min(self._until, link.time_ms), link.time_ms < self._until, link.last, last_shown)
        before = self._proved or proved
        if self._first_shown > before.last_shown + 1 and self._proved:
            times = f"from {time_text(before.until)} until {time_text(self._since)}"
            raise PqError("PERIOD_GAP", f"No file has the decisions {times}: get that period too.")
        latest = proved if proved.until >= before.until else before
        self._proved = latest._replace(since=before.since, last_shown=max(before.last_shown, last_shown))


def other_of(kind: int | None, record: Json | None) -> str | None:
    """The name under which a decision is counted, unless it may be one on a client's record."""
    if record is None:
        return None if kind in (None, QUORUM_RECORD, POOLED_RECORD) else OTHERS.get(kind or 0, "other")
    if record["kind"] == RULING_KIND and RULING_KEY.fullmatch(record.get("key", "")):
        return "rulings"
    return "labels" if record["kind"] == "pq.labels" else None
