"""`client.py URL GENESIS TABLE` gets verified decisions on the rows of JSON lines."""

import json
import sys
from pathlib import Path

from photon_quasar import PqError, connect

url, genesis, table = sys.argv[1:]
rows = [json.loads(line) for line in Path(table).read_text().splitlines()]
connection = connect(url, genesis=json.loads(Path(genesis).read_text()))
for answer in connection.propose_many({"kind": "claim", "key": f"py-{row['ref']}", "data": row} for row in rows):
    if isinstance(answer, PqError):
        raise answer
