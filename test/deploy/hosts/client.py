"""Usage: client.py MEMBER. Pays and follows at this member, and prints a line for each answer.

The file `stop` ends the payments.
"""

import json
import os
import ssl
import sys
import threading
import time
from pathlib import Path

from photon_quasar import PqError, connect

member = sys.argv[1]
tls = ssl.create_default_context(cafile=os.environ["NODE_EXTRA_CA_CERTS"])
token = Path(f"{member}.token").read_text()
network = connect(f"https://{member}.example:8443", token=token, genesis="genesis.json", tls=tls)


def say(**event):
    os.write(1, f"{json.dumps(event)}\n".encode())


def pay():
    while not Path("stop").exists():
        record = {"kind": "card", "key": f"{time.time_ns() // 10**6}-python-{member}", "data": {"amount": 10}}
        while True:
            try:
                answer = network.propose(record)
                if answer.act != "NOT_YET" and answer.reason != "TIMEOUT":
                    break
            except PqError as error:
                print(f"Python at {member}: {error}", file=sys.stderr)
            time.sleep(1)
        say(way="propose", key=record["key"], id=answer.id, act=answer.act)
        time.sleep(1)
    say(way="stopped")


threading.Thread(target=pay).start()
for each in network.follow(after="0"):
    say(way="follow", key=each.key, id=each.id, act=each.act)
