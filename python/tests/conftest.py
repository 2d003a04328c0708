import io
import json
import os
import subprocess
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

ROOT = Path(__file__).parents[2]


def outside_file(name):
    """Searches the folders of test/support/outside-files.ts. The returned path may not exist."""
    named = os.environ.get("OUTSIDE_FILES")
    paths = [ROOT / folder / name for folder in ([named] if named else [".pq/outside", "../shared"])]
    return next((path for path in paths if path.exists()), paths[0])


BANK = outside_file("data/bank-marketing.csv.gz")


def pytest_addoption(parser):
    parser.addoption("--bank", action="store_true", help="train the recipes on the UCI table Bank Marketing")


@pytest.fixture(scope="session")
def bank():
    if not BANK.exists():
        pytest.skip(f"{BANK.name} is not among the outside files")
    table = pd.read_csv(BANK, na_values="unknown").sample(frac=1, random_state=0)
    return table.drop(columns="label"), table.label


@pytest.fixture
def table(request):
    """Invented records with some columns of Bank Marketing, and their labels."""
    if request.config.getoption("bank"):
        return request.getfixturevalue("bank")
    random = np.random.default_rng(1)
    rows = 3000
    raw = pd.DataFrame(
        {
            "age": random.integers(18, 90, rows),
            "job": random.choice(["admin.", "blue-collar", "student", "retired", "services"], rows),
            "marital": random.choice(["single", "married", "divorced"], rows),
            "education": random.choice(["primary", "secondary", "tertiary"], rows),
            "balance": random.normal(900, 1500, rows).round(2),
            "housing": random.choice(["yes", "no"], rows),
            "duration": random.lognormal(5, 1, rows).astype(int),
            "campaign": random.integers(1, 6, rows),
            "pdays": np.where(random.random(rows) < 0.6, -1, random.integers(1, 400, rows)),
        }
    )
    for name in ("job", "education", "balance"):
        raw[name] = raw[name].mask(random.random(rows) < 0.08)
    odds = (
        np.log1p(raw.duration) - 6 + (raw.job == "student") + raw.balance.fillna(4000) / 2000 - (raw.housing == "yes")
    )
    odds += raw.education.isna() + raw.pdays / 300 + (raw.age > 60)
    return raw, (random.logistic(size=rows) < odds).astype(int)


@pytest.fixture
def pq(tmp_path):
    def run(*words):
        command = [ROOT / "node_modules/.bin/node", ROOT / "build/cli/pq.js", *words]
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, env=os.environ | {"NO_COLOR": "1"})
        assert done.returncode == 0, done.stderr
        return done

    return run


@pytest.fixture
def validator_scores(pq, tmp_path):
    """The scores of records as a client sends them, with NaN for an abstention."""

    def score(path, records):
        rows = [
            {name: cell for name, cell in row.items() if pd.isna(cell) is not True}
            for row in records.to_dict("records")
        ]
        (tmp_path / "records.jsonl").write_text("\n".join(map(json.dumps, rows)))
        done = pq("model", "score", path, "records.jsonl")
        assert "warn" not in done.stderr
        assert "never compared" not in done.stderr
        return pd.read_csv(io.StringIO(done.stdout)).p.to_numpy()

    return score
