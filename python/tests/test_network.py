import pandas as pd
import pytest
from lightgbm import LGBMClassifier
from sklearn.preprocessing import StandardScaler

from photon_quasar import save_model

THRESHOLD = 0.3


@pytest.mark.parametrize(("source", "count"), [("table", 300), ("bank", 5000)])
def test_four_validators_decide_raw_rows_as_the_scores_of_python_say(source, count, request, tmp_path, pq):
    raw, y = request.getfixturevalue(source)
    dummies = pd.get_dummies(raw.fillna(raw[count:].mode().iloc[0]))
    X = StandardScaler().fit(dummies[count:]).transform(dummies)
    model = LGBMClassifier(verbose=-1).fit(X[count:], y[count:])
    thresholds = (THRESHOLD, THRESHOLD)
    save_model(
        model, tmp_path / "model.txt", kind="loan", records=raw[count:], features=X[count:], thresholds=thresholds
    )
    raw[:count].to_csv(tmp_path / "new.csv", index_label="ref")

    request.addfinalizer(lambda: pq("testnet", "stop"))
    assert pq("testnet", "start", "--model", "model.txt").stderr == ""
    pq("propose", "new.csv", "--key", "ref", "--out", "decisions.csv", "--proofs", "proofs")

    decisions = pd.read_csv(tmp_path / "decisions.csv", index_col="key").loc[raw.index[:count]]
    wanted = ["APPROVED" if p < THRESHOLD else "REJECTED" for p in model.predict_proba(X[:count])[:, 1]]
    assert decisions.decision.tolist() == wanted
    proof = f"proofs/{decisions.id[decisions.act == 'YES'].iloc[0]}.json"
    assert "VERIFIED" in pq("verify", proof, "--genesis", ".pq/testnet/genesis.json").stdout
