"""Reads the file that `pq clients add --out` writes."""

import json
import re
import ssl
from pathlib import Path

from ._errors import PqError
from ._records import Json

FORMAT = "pq-profile/1"
# Most of it is the genesis document, which may have 16 MiB.
MAX_BYTES = 17 * 2**20


def read_profile(source: Json | str | Path) -> tuple[str, str, Json, ssl.SSLContext | None]:
    """The URL, the token, the genesis document, and a context that trusts only the profile's certificate."""
    try:
        match source if isinstance(source, dict) else _content_of(Path(source)):
            case {"format": form, "url": str(url), "token": str(token), "genesis": dict(genesis), **others} if (
                form == FORMAT and re.fullmatch("[!-~]+", token)
            ):
                certificate = others.get("certificate")
                if bool(certificate) == url.lower().startswith("https:"):
                    return url, token, genesis, _trusting(str(certificate)) if certificate else None
        problem = f"it is no whole profile of the format {FORMAT}"
    except (OSError, ValueError, TypeError, RecursionError) as error:
        # The text of an error may quote the token.
        problem = getattr(error, "strerror", None) or type(error).__name__
    message = f"The profile cannot be used: {problem}. Use the file that pq clients add --out has written."
    raise PqError("CLIENT_PROFILE", message)


def _content_of(path: Path) -> object:
    with path.open("rb") as file:
        return json.loads(file.read(MAX_BYTES))


def _trusting(certificate: str) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(cadata=certificate)
    # The operator's own certificate counts as a root, also if an authority has signed it.
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    return context
