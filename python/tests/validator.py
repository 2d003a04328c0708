"""A real validator for tests, and a proxy that can change its answers."""

import json
import os
import socket
import subprocess
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import httpx
from conftest import ROOT

NODE = ROOT / "node_modules/.bin/node"
# PQ_PROGRAM can name the build of another release.
PQ = [NODE, os.environ.get("PQ_PROGRAM", ROOT / "build/cli/pq.js")]


def free_address():
    with socket.create_server(("127.0.0.1", 0)) as server:
        return f"127.0.0.1:{server.getsockname()[1]}"


class Validator:
    """It judges the kinds `order` and `pool` by their amount, reviews orders, and has a client with the scope `own`."""

    def __init__(self, folder, genesis_options=""):
        self.options = {"cwd": folder, "env": os.environ | {"PQ_PASSWORD": "a password for tests", "NO_COLOR": "1"}}
        self.genesis = folder / "genesis.json"
        self.api = free_address()
        self.url = f"http://{self.api}"
        for kind in ("order", "pool"):
            model = {"kind": kind, "input": ["amount"], "weights": [0.1], "bias": -10}
            (folder / f"{kind}.json").write_text(json.dumps(model))
        self.pq(f"init --home alice --name alice --address {free_address()}")
        self.pq(f"genesis create alice/validator.json --chain orders --pooled pool {genesis_options}")
        self.token = self.pq("clients add shop --role propose,read,report,review --scope own --home alice").strip()
        self.http = httpx.Client(base_url=self.url, headers={"authorization": f"Bearer {self.token}"}, timeout=60)

    def pq(self, line, *words):
        done = subprocess.run([*PQ, *line.split(), *words], capture_output=True, text=True, **self.options)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def start(self):
        line = f"start --home alice --genesis genesis.json --model order.json --model pool.json --api {self.api}"
        rules = "{order: [{name: limit, when: 'has(amount) && amount == 666666', verdict: veto}]}"
        limits = "{gift: [{name: daily, by: card, sum: amount, max: 1000, per: day, zone: UTC, late: any}]}"
        gifts = ["--limits", limits, "--rules", "{gift: [{otherwise: approve}]}"]
        flags = ["--review", "{order: {within: 1h}}", "--rules", rules, *gifts]
        self.process = subprocess.Popen([*PQ, *line.split(), *flags], **self.options)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def call(self, method, **request):
        response = self.http.post(f"/pq.v1.Decisions/{method}", json=request)
        return response.json() if response.is_success else (response.status_code, response.headers["pq-code"])

    @contextmanager
    def proxy(self, propose, methods="Propose"):
        """Gives a URL at which `propose(method, request)` answers proposals: with JSON, (status, code) or None."""
        call = self.call

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self):
                method = self.path.split("/")[-1]
                request = json.loads(self.rfile.read(int(self.headers["content-length"])))
                reply = propose(method, request) if method.startswith(methods) else call(method, **request)
                if reply is None:
                    return
                status, code = reply if isinstance(reply, tuple) else (200, "")
                self.send_response(status)
                self.send_header("pq-code", code)
                self.end_headers()
                self.wfile.write(json.dumps({"message": code} if code else reply).encode())

        with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
            threading.Thread(target=server.serve_forever, args=[0.01]).start()
            try:
                yield f"http://127.0.0.1:{server.server_port}"
            finally:
                server.shutdown()
