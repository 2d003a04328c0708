"""Requests to one node, and the meaning of the answers of that node and of a proxy before it."""

import json
import os
import random
import socket
import time
from collections.abc import Callable
from contextlib import AbstractContextManager, suppress
from ipaddress import ip_address
from ssl import SSLContext

import httpx

from ._errors import PqError
from ._records import Json

PAUSE_SECONDS = 0.5
# One request waits so long for a decision. A silent connection then leaves time for another try.
MAX_WAIT_SECONDS = 10
# The time that a node gets for its answer, beyond `wait`.
REPLY_SECONDS = 10
# A stream has a heartbeat after 15 silent seconds.
SILENCE_SECONDS = 40
# A request that gets no answer closes its connection. Idle ones end sooner, so the next try takes a new one.
LIMITS = httpx.Limits(max_connections=None, keepalive_expiry=5)
# A server that does not know POST or this version of HTTP is no proxy of a node.
LASTING_STATUSES = (501, 505)
# It leaves the program's seeded generator alone, and differs in forked processes.
RANDOM = random.SystemRandom()
# A trace's baggage is left out, because it may have the caller's data.
TRACE_HEADERS = ("traceparent", "tracestate")

Propagate = Callable[[dict[str, str]], object]


class PassingError(PqError):
    """A fault after which the same call can succeed."""


class TooLargeError(PqError):
    """The request was refused for its size. If `is_first_try` is false, an earlier try may have reached the node."""

    is_first_try = False


def refusal(code: str, message: str, status: int | None) -> PqError:
    passes = status is not None and (status == 429 or status >= 500)
    kind = TooLargeError if code == "API_BIG" else PassingError if passes else PqError
    return kind(code, message.removeprefix(f"{code}: "))


def check_status(response: httpx.Response) -> None:
    status = response.status_code
    if response.is_success:
        return
    if code := response.headers.get("pq-code"):
        raise refusal(code, json.loads(response.read())["message"], status)
    if status == 413:
        raise TooLargeError("API_BIG", "HTTP 413: raise the proxy's limit on the size of requests.")
    if status in (408, 429) or (status >= 500 and status not in LASTING_STATUSES):
        message = f"HTTP {status}: check the node behind this proxy, and the proxy's limits. The call may have arrived."
        raise PassingError("API_UNREACHABLE", message)
    raise PqError("API_ANSWER", f"HTTP {status}: check the address.")


def pause(deadline: float, seconds: float = PAUSE_SECONDS) -> bool:
    """Sleeps before a further try. False if no time is left for one."""
    if time.monotonic() + seconds >= deadline:
        return False
    time.sleep(seconds)
    return True


def is_this_machine(host: str) -> bool:
    name = host.lower().removesuffix(".")
    if name in ("localhost", socket.gethostname().lower()) or name.endswith(".localhost"):
        return True
    with suppress(OSError, ValueError):
        # This also reads short forms such as 127.1, and asks no name server.
        address = ip_address(socket.getaddrinfo(name, None, flags=socket.AI_NUMERICHOST)[0][4][0])
        return address.is_loopback or address.is_unspecified
    return False


class HttpNode:
    """The API of one node. Threads and forked processes may share it."""

    def __init__(
        self,
        url: str,
        token: str | None,
        tls: SSLContext | None,
        propagate: Propagate | None = None,
        plain_http: bool | None = None,
    ) -> None:
        self._url = httpx.URL()
        with suppress(httpx.InvalidURL, TypeError):
            self._url = httpx.URL(url)
        if self._url.scheme not in ("http", "https"):
            raise PqError("API_URL", f"Give the URL of one node, like http://127.0.0.1:8101, not {url}.")
        if plain_http is None:
            plain_http = os.environ.get("PQ_PLAIN_HTTP", "").lower() in ("true", "1")
        if token and self._url.scheme == "http" and not plain_http and not is_this_machine(self._url.host):
            raise PqError(
                "API_PLAIN_HTTP",
                f"The token would go to {self._url.host} unencrypted: use https. "
                "If a proxy or a service mesh encrypts the way, set PQ_PLAIN_HTTP=true, or give plain_http=True.",
            )
        self._headers = {"authorization": f"Bearer {token.strip()}"} if token else {}
        self._tls = tls
        self._propagate = propagate
        # By process id. On an inherited socket, a child could read another process's answer, so it never touches one.
        self._clients = {os.getpid(): self._new_client()}

    def close(self) -> None:
        if client := self._clients.get(os.getpid()):
            client.close()

    def call(self, method: str, request: Json, deadline: float, wait_until: float) -> Json:
        """Repeats the call after passing faults until `deadline`. With `wait_until`, the node may wait."""
        trace: dict[str, str] = {}
        if self._propagate:
            self._propagate(trace)
        headers = {name: trace[name] for name in TRACE_HEADERS if name in trace}
        path = f"/pq.v1.Decisions/{method}"
        is_first_try = True
        while True:
            wait = min(max(wait_until - time.monotonic(), 0.001), MAX_WAIT_SECONDS)
            body = request | {"wait": f"{wait:.3f}s"} if wait_until else request
            try:
                response = self._client().post(path, json=body, headers=headers, timeout=wait + REPLY_SECONDS)
                check_status(response)
                return dict(response.json())
            except TooLargeError as error:
                error.is_first_try = is_first_try
                raise
            except httpx.RequestError as error:
                if not pause(deadline):
                    message = f"No answer from {self._url} ({error}). The call may have arrived."
                    raise PassingError("API_UNREACHABLE", message) from error
            except PassingError:
                seconds = response.headers.get("retry-after", "")
                # The random part keeps refused calls from coming back together.
                usual = PAUSE_SECONDS * RANDOM.uniform(0.5, 1.5)
                if not pause(deadline, int(seconds) if seconds.isdecimal() else usual):
                    raise
            is_first_try = False

    def events(self, query: Json) -> AbstractContextManager[httpx.Response]:
        return self._client().stream("GET", "/events", params=query, timeout=SILENCE_SECONDS)

    def _client(self) -> httpx.Client:
        return self._clients.get(os.getpid()) or self._clients.setdefault(os.getpid(), self._new_client())

    def _new_client(self) -> httpx.Client:
        verify = self._tls or True
        # With a given transport, httpx ignores the proxies of the environment. They would read tokens and records.
        direct = httpx.HTTPTransport(verify=verify, limits=LIMITS) if is_this_machine(self._url.host) else None
        return httpx.Client(base_url=self._url, headers=self._headers, verify=verify, limits=LIMITS, transport=direct)
