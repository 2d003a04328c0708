"""One turn of the Python client. Standard input has the task, and then one batch of records on each line."""

import json
import sys
import time
from concurrent.futures import ThreadPoolExecutor

task = json.loads(sys.stdin.readline())
batches = iter(sys.stdin.readlines())

# If this failed before the input is read, the benchmark would show only a broken pipe.
from photon_quasar import PqError, connect  # noqa: E402

connections = [connect(url, genesis=task["genesis"]) for url in task["urls"]]
results = []
calls_ms = []


def repeat(connection):
    for batch in batches:
        sent = time.monotonic()
        if sent >= began + task["seconds"]:
            return
        for answer in connection.propose_many(json.loads(batch)):
            results.append(not isinstance(answer, PqError) and answer.act == "YES" and answer.verified)
        calls_ms.append(1000 * (time.monotonic() - sent))


began = time.monotonic()
began_cpu = time.process_time()
with ThreadPoolExecutor(len(connections) * task["threads"]) as pool:
    list(pool.map(repeat, connections * task["threads"]))
turn = {
    "approved": sum(results),
    "failed": len(results) - sum(results),
    "elapsedMs": 1000 * (time.monotonic() - began),
    "callsMs": calls_ms,
    "child": {"turnCpuMs": 1000 * (time.process_time() - began_cpu), "wholeCpuMs": 1000 * time.process_time()},
}
print(json.dumps(turn))
