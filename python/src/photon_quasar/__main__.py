"""Checks answers of the API, or a period, offline. Exits with 0 only if all pass. A proved `act` may be NO."""

import json
import re
import sys
from argparse import ArgumentParser
from contextlib import nullcontext
from pathlib import Path
from typing import Any

from ._answers import Answer, Verifier
from ._errors import PqError, reading
from ._period import Period
from ._records import DEFAULT_RECORD_BYTES, Json, canonical

SHOWN_CHARACTERS = 200
HEAD_BYTES = 64 * 1024
# Enough of a period's first line for its chain and its beginning.
BEGINNING_BYTES = 256
UNREADABLE = "A file cannot be read. Answers must be JSON: for binary proofs, use pq verify."
# The first line of a period, or any JSON lines: an answer has only one object.
PERIOD = re.compile(rb'(?:\xef\xbb\xbf)?\s*\{(?:"format":"pq-period"|[^\n]*\}\r?\n\{)')


def shown(record: Json) -> str:
    size = len(canonical(record))
    if size <= DEFAULT_RECORD_BYTES:
        return json.dumps(record)
    start = json.dumps(dict(sorted(record.items(), reverse=True)))[:SHOWN_CHARACTERS]
    return f"{start}... ({size} bytes: the answer's file has the whole record)"


def is_period(head: bytes) -> bool:
    return bool(options.since or options.until or PERIOD.match(head))


def check_period(file: Any) -> Period:
    if options.id or options.record:
        raise PqError("USAGE_VERIFY", "A period takes neither --id nor --record: leave them out.")
    return verifier.verify_period(file, since=options.since, until=options.until)


def check(name: str) -> Answer | Period:
    with reading("FILE_JSON", UNREADABLE):
        file: Any
        with nullcontext(sys.stdin.buffer) if name == "-" else Path(name).open("rb", HEAD_BYTES) as file:
            if is_period(file.peek()):
                return check_period(file)
            raw = json.loads(file.read())
        record = dict(json.loads(options.record.read_bytes())) if options.record else None
    return verifier.verify(raw, id=options.id, record=record)


def word_of(error: PqError) -> str:
    return "INCOMPLETE" if error.code == "PERIOD_INCOMPLETE" else "REFUSED"


def check_all(names: list[str]) -> bool:
    """Names each file that fails, and prints the total. All files of periods are one period."""
    faults = []
    beginnings = []
    for name in names:
        try:
            with reading("FILE_JSON", UNREADABLE), Path(name).open("rb") as file:
                head = file.read(HEAD_BYTES)
            if is_period(head):
                beginnings.append((head[:BEGINNING_BYTES].decode("utf-8-sig", "replace").strip(), name))
            elif isinstance(answer := check(name), Answer) and not answer.verified:
                faults.append(f"INCOMPLETE {name!r}")
        except PqError as error:
            faults.append(f"REFUSED {name!r}: {error}")
    try:
        if beginnings:
            print_period(check_period([name for _, name in sorted(beginnings)]))
    except PqError as error:
        faults.append(f"{word_of(error)} {error}")
    for fault in faults:
        print(fault)
    failed = len(faults)
    total = f"{len(names)} file{'' if len(names) == 1 else 's'}"
    print(f"FAILED {failed} of {total}" if failed else f"VERIFIED {total}")
    return not failed


def files_in(path: str) -> list[str]:
    """A folder stands for its entries, except hidden ones."""
    if not Path(path).is_dir():
        return [path]
    if names := sorted(str(each) for each in Path(path).iterdir() if not each.name.startswith(".")):
        return names
    raise PqError("FILE_EMPTY", f"{path} has no files: name a folder with proofs.")


def print_period(period: Period) -> None:
    rest = f"{period.without_record} more whose records are deleted" if period.without_record else "none is missing"
    print(f"VERIFIED {period.count} decision{'' if period.count == 1 else 's'}, and {rest}")
    print(f"from {period.since} until {period.until}")
    if period.ends_early:
        print(f"The file ends early, with commit {period.last_commit}. It proves nothing about later decisions.")
    if times := period.without_record_times:
        print(f"No record: from {times[0]} to {times[1]}")


def print_answer(answer: Answer) -> None:
    print("VERIFIED" if answer.verified else "INCOMPLETE", answer.act, answer.id)
    print(shown(answer.record or {"kind": answer.kind, "key": answer.key}))
    if answer.plain:
        print(shown(answer.plain))
    for vote in answer.signed_votes or []:
        print(json.dumps(vote.validator), vote.verdict, vote.policy + (" late: not counted" if vote.late else ""))
    unproved = ["votes", "proposer", "execution", "winner", "copyOf", "review", "recordConfidence"]
    if not answer.kind:
        unproved.append("kind")
    if unchecked := [name for name in unproved if name in answer.raw]:
        print("Not checked, except as far as they give act:", ", ".join(unchecked), file=sys.stderr)


parser = ArgumentParser(prog="python -m photon_quasar", description=__doc__)
parser.add_argument("command", choices=["verify"])
parser.add_argument("files", nargs="+", help="files or folders with answers or periods, or - for standard input")
parser.add_argument("--genesis", required=True, help="genesis document, from a source that you trust")
parser.add_argument("--epochs", type=Path, help="file of pq committee chain")
parser.add_argument("--id", help="id that the answer must be about")
parser.add_argument("--record", type=Path, help="file with the record that the answer must be about")
parser.add_argument("--since", help="refuse a period that begins later than this")
parser.add_argument("--until", help="refuse a period that ends earlier than this")
parser.add_argument("--checkpoint", help="not supported: use pq verify")
options = parser.parse_args()
is_many = len(options.files) > 1 or Path(options.files[0]).is_dir()
if is_many and (options.id or options.record or "-" in options.files):
    parser.error("--id, --record and standard input are about one file: name only that file")

try:
    if options.checkpoint:
        raise PqError("PROOF_UNSUPPORTED", "This package cannot check a checkpoint: use pq verify.")
    verifier = Verifier(options.genesis)
    with reading("FILE_JSON", UNREADABLE):
        if options.epochs:
            verifier.follow(options.epochs.read_bytes())
        names = [name for path in options.files for name in files_in(path)]
    if is_many:
        sys.exit(0 if check_all(names) else 1)
    result = check(names[0])
except PqError as error:
    print(word_of(error), error)
    sys.exit(1)
if isinstance(result, Period):
    print_period(result)
else:
    print_answer(result)
    sys.exit(0 if result.verified else 1)
