"""Checks an answer of the API offline. Exits with 0 only if its proofs show `act`, which may be NO."""

import json
import sys
from argparse import ArgumentParser
from pathlib import Path

from ._answers import Verifier
from ._errors import PqError, reading
from ._records import DEFAULT_RECORD_BYTES, Json, canonical

SHOWN_CHARACTERS = 200


def shown(record: Json) -> str:
    size = len(canonical(record))
    if size <= DEFAULT_RECORD_BYTES:
        return json.dumps(record)
    start = json.dumps(dict(sorted(record.items(), reverse=True)))[:SHOWN_CHARACTERS]
    return f"{start}... ({size} bytes: the answer's file has the whole record)"


parser = ArgumentParser(prog="python -m photon_quasar", description=__doc__)
parser.add_argument("command", choices=["verify"])
parser.add_argument("answer", help="file with an answer and its proof, or - for standard input")
parser.add_argument("--genesis", required=True, help="genesis document, from a source that you trust")
parser.add_argument("--epochs", type=Path, help="file of pq committee chain")
parser.add_argument("--id", help="id that the answer must be about")
parser.add_argument("--record", type=Path, help="file with the record that the answer must be about")
parser.add_argument("--checkpoint", help="not supported: use pq verify")
options = parser.parse_args()

try:
    if options.checkpoint:
        raise PqError("PROOF_UNSUPPORTED", "This package cannot check a checkpoint: use pq verify.")
    verifier = Verifier(options.genesis)
    with reading("FILE_JSON", "A file cannot be read. Answers must be JSON: for binary proofs, use pq verify."):
        if options.epochs:
            verifier.follow(options.epochs.read_bytes())
        raw = json.loads(sys.stdin.buffer.read() if options.answer == "-" else Path(options.answer).read_bytes())
        record = dict(json.loads(options.record.read_bytes())) if options.record else None
    answer = verifier.verify(raw, id=options.id, record=record)
except PqError as error:
    print("REFUSED", error)
    sys.exit(1)
print("VERIFIED" if answer.verified else "INCOMPLETE", answer.act, answer.id)
print(shown(answer.record or {"kind": answer.kind, "key": answer.key}))
if answer.plain:
    print(shown(answer.plain))
for vote in answer.signed_votes or []:
    print(json.dumps(vote.validator), vote.verdict, vote.policy + (" late: not counted" if vote.late else ""))
unproved = ["votes", "proposer", "execution", "winner", "copyOf", "review", "recordConfidence"]
if not answer.kind:
    unproved.append("kind")
if unchecked := [name for name in unproved if name in raw]:
    print("Not checked, except as far as they give act:", ", ".join(unchecked), file=sys.stderr)
sys.exit(0 if answer.verified else 1)
