import re
import runpy

import pytest
from conftest import ROOT

EXAMPLE = ROOT / "examples/start"


@pytest.mark.parametrize(("language", "file"), [("python", "train.py"), ("yaml", "policy.yaml")])
def test_the_readme_quotes_its_example(language, file):
    [block] = re.findall(f"```{language}\n(.*?)```", (EXAMPLE / "README.md").read_text(), re.DOTALL)
    assert block in (EXAMPLE / file).read_text()


def test_the_model_of_the_readme_can_be_trained_again(pq, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    runpy.run_path(str(EXAMPLE / "train.py"))
    scores = pq("model", "score", "model.txt", EXAMPLE / "payments.csv").stdout
    assert re.findall("approve|reject", scores.lower()) == ["approve", "reject", "approve"]
