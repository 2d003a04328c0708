"""Submits a record and prints its verified decision. Usage: PQ_TOKEN=… python propose.py [URL GENESIS]"""

import os
import sys

from photon_quasar import connect

url, genesis = sys.argv[1:] or ["http://localhost:8101", ".pq/testnet/genesis.json"]
# With a key, the record is approved at most once, however often it is sent.
record = {"kind": "order", "key": "shop/order-17", "data": {"amount": 50, "origin": "wikipedia.org"}}
with connect(url, token=os.environ.get("PQ_TOKEN"), genesis=genesis, timeout=30) as network:
    # This call is repeated after passing faults, and checks the proof. A refusal raises PqError with its reason.
    answer = network.propose(record)
print(answer.decision, answer.act)
