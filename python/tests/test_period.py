"""The verifiers in Python and in TypeScript, on the file of a period and on changed copies of it."""

import io
import json
import os
import random
import re
import subprocess
import sys
from base64 import b64encode
from pathlib import Path

import pandas as pd
import pytest
from conftest import ROOT
from validator import NODE

from photon_quasar import PqError, Verifier

FIXTURES = ROOT / "test/compatibility/fixtures"
FOLDER = FIXTURES / "period-1"
GENESIS = FOLDER / "genesis.json"
FILE = FOLDER / "period.jsonl"
LINES = FILE.read_bytes().split(b"\n")[:-1]
PARTS = FIXTURES / "period-1-parts"
RECORD = re.compile(rb'"record":.*"expireTime":"[^"]*",|"proposal":"[^"]*",')
SEEDS = int(os.environ.get("PERIOD_SEEDS", 1000))
ODD_VALUES = [None, True, 0, 1.5, "", "0", "AAAA", "\ud800", "2027-02-30T00:00:00.000Z", [], {}, {"kind": 1}]


def joined(lines):
    return b"".join(line + b"\n" for line in lines)


def in_python(file, genesis):
    try:
        period = Verifier(genesis).verify_period(io.BytesIO(file))
    except PqError:
        return None
    return {"since": period.since, "until": period.until, "others": period.others, "rows": list(period.decisions())}


def in_both(files, genesis=GENESIS):
    """The result of each file, or None if it is refused. Both verifiers must give the same."""
    command = [NODE, Path(__file__).with_name("period.mjs"), genesis]
    printed = subprocess.check_output(command, input=joined(map(b64encode, files)))
    results = [json.loads(line) for line in printed.splitlines()]
    for number, (file, result) in enumerate(zip(files, results, strict=True)):
        assert in_python(file, genesis) == result, f"file {number}"
    return results


def shaken(items, chance):
    """Drops, repeats or swaps some neighbouring items."""
    start = chance.randrange(len(items))
    end = start + chance.choice([1, 1, 2, 8])
    other = chance.choice([end, chance.randrange(len(items))])
    way = chance.choice(["drop", "repeat", "swap"])
    if way == "drop":
        del items[start:end]
    elif way == "repeat":
        items[other:other] = items[start:end]
    elif other < len(items):
        items[start], items[other] = items[other], items[start]
    return items


def changed(seed):
    chance = random.Random(seed)
    lines = list(LINES)
    # Most lines are commits, so each form of a line gets the same chance.
    form = chance.choice(sorted({line[:6] for line in lines}))
    place = chance.choice([place for place, line in enumerate(lines) if line.startswith(form)])
    line = bytearray(lines[place])
    way = seed % 5
    if way == 0:
        return joined(shaken(lines, chance))
    if way == 1:
        shaken(line, chance)
    elif way == 2:
        line[chance.randrange(len(line))] = chance.choice(b"0123456789abcdefAQZz+/")
    elif way == 3:
        line[chance.randrange(len(line))] = chance.randrange(256)
    else:
        fields = json.loads(line)
        fields[chance.choice([*fields, "record", "head", "cursor"])] = chance.choice(ODD_VALUES)
        line = bytearray(json.dumps(fields, separators=(",", ":")).encode())
    lines[place] = bytes(line)
    return joined(lines)


def test_whatever_still_verifies_has_the_same_decisions_in_both_verifiers():
    whole, *results = in_both([joined(LINES), *map(changed, range(SEEDS))])
    assert whole["rows"]
    assert results.count(None) > 0.8 * SEEDS
    for seed, result in enumerate(results):
        assert result is None or result["rows"] == whole["rows"], f"seed {seed}"


def withheld(lines, chance):
    """Removes the records from one line, or from many."""
    places = [place for place, line in enumerate(lines) if RECORD.search(line)]
    chosen = chance.sample(places, chance.choice([1, 1, len(places) // 2 + 1, len(places)]))
    return [RECORD.sub(b"", line) if place in chosen else line for place, line in enumerate(lines)]


def test_a_record_that_is_withheld_between_others_is_noticed_also_after_the_retention():
    first, *later = [place for place, line in enumerate(LINES) if RECORD.search(line)]
    files = [joined([*LINES[:place], RECORD.sub(b"", LINES[place]), *LINES[place + 1 :]]) for place in later]
    assert first and in_both(files) == [None] * len(files)


def test_files_that_are_split_dropped_or_emptied_pass_only_with_all_rows_of_their_time():
    def drawn(seed):
        chance = random.Random(seed)
        names = [name for name in ("0", "whole", "1", "2", "3") if chance.random() < (0.1 if name == "whole" else 0.7)]
        files = [(PARTS / f"{name}.jsonl").read_bytes().splitlines() for name in names]
        return b"".join(joined(withheld(lines, chance) if chance.random() < 0.15 else lines) for lines in files)

    files = [(PARTS / "whole.jsonl").read_bytes(), *map(drawn, range(SEEDS // 5))]
    whole, *results = in_both(files, PARTS / "genesis.json")
    assert whole["others"] == {"malformed": 2}
    assert 0.2 < results.count(None) / len(results) < 0.8
    for seed, result in enumerate(results):
        if result is not None:
            within = [row for row in whole["rows"] if result["since"] <= row["time"] < result["until"]]
            assert result["rows"] == within, f"seed {seed}"


def test_a_period_without_any_record_is_incomplete_within_the_retention(tmp_path):
    file = tmp_path / "period.jsonl"
    file.write_bytes(RECORD.sub(b"", (PARTS / "whole.jsonl").read_bytes()))
    command = [sys.executable, "-m", "photon_quasar", "verify", "--genesis", PARTS / "genesis.json", file]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.stdout.startswith("INCOMPLETE")
    assert done.returncode == 1


def test_any_missing_or_repeated_line_and_any_early_end_is_refused():
    files = []
    for place in range(len(LINES)):
        files += [LINES[:place], LINES[:place] + LINES[place + 1 :], LINES[: place + 1] + LINES[place:]]
    assert in_both([joined(lines) for lines in files]) == [None] * len(files)


def test_a_byte_order_mark_carriage_returns_and_empty_lines_change_nothing():
    whole, saved = in_both([joined(LINES), b"\xef\xbb\xbf" + b"\r\n".join(LINES) + b"\r\n\r\n"])
    assert saved == whole


def test_pandas_takes_the_decisions_that_pq_verify_has_written():
    period = Verifier(GENESIS).verify_period(FILE)
    table = pd.DataFrame(period.decisions())
    written = pd.read_csv(FOLDER / "decisions.csv")
    # Release 0.12.0 gave an act to the two decisions without a record.
    written.loc[written["kind"].isna(), "act"] = None
    assert period.count == len(table) - 2
    assert period.without_record == 2
    for column in ("time", "id", "decision", "act", "ruling", "proposer"):
        assert list(table[column].fillna("")) == list(written[column].fillna(""))


def test_a_file_that_covers_less_than_the_auditor_names_is_refused():
    verifier = Verifier(GENESIS)
    period = verifier.verify_period(FILE)
    assert verifier.verify_period(FILE, since=period.since, until=period.until) == period
    for times in ({"since": "2020-01-01"}, {"until": "2200-01-01"}):
        with pytest.raises(PqError, match="PERIOD_SHORT"):
            verifier.verify_period(FILE, **times)


def test_a_file_that_changes_after_its_check_gives_no_table(tmp_path):
    file = tmp_path / "period.jsonl"
    file.write_bytes(joined(LINES))
    period = Verifier(GENESIS).verify_period(file)
    file.write_bytes(joined(LINES).replace(b'"score":5', b'"score":6'))
    with pytest.raises(PqError, match="PERIOD_CHANGED"):
        pd.DataFrame(period.decisions())


@pytest.mark.parametrize(
    ("folder", "words", "said"),
    [
        ("period-1", "period.jsonl", "decisions, and 2 more whose records are deleted"),
        ("period-1-parts", "2.jsonl 0.jsonl 1.jsonl", "decisions, and none is missing"),
        ("period-1-parts", "0.jsonl 2.jsonl", "REFUSED PERIOD_GAP: '2.jsonl'"),
        ("period-1", "period.jsonl --until 2200-01-01", "REFUSED PERIOD_SHORT"),
        ("4606d6c0", "answers/approved.json answers/rejected.json --epochs epochs.bin", "VERIFIED 2 files"),
        ("4606d6c0", "answers --epochs epochs.bin", "INCOMPLETE 'answers/open.json'"),
        ("4606d6c0", "answers/approved.json absent.json --epochs epochs.bin", "FAILED 1 of 2 files"),
    ],
)
def test_the_command_takes_a_period_several_files_or_a_folder(folder, words, said):
    command = [sys.executable, "-m", "photon_quasar", "verify", "--genesis", "genesis.json", *words.split()]
    done = subprocess.run(command, cwd=FIXTURES / folder, capture_output=True, text=True)
    assert said in done.stdout
    assert done.returncode == (0 if done.stdout.startswith("VERIFIED") else 1)
