"""Holds a masked record against its plain one, as docs/protocol.md says. It needs no secret."""

import re
from base64 import b64decode, b64encode
from typing import Any

from ._proofs import sha3
from ._records import Json, canonical

MASK_FIELD = "_mask"
SALT_BYTES = 32
PSEUDONYM = re.compile(r"(?:own|all-[0-9a-f]{8})-[A-Za-z0-9_-]{22}")


def is_masked_kind(kind: str | None) -> bool:
    return kind is not None and kind.startswith("masked.")


def is_pseudonym(value: object) -> bool:
    return isinstance(value, str) and bool(PSEUDONYM.fullmatch(value))


def needs_mask(record: Json) -> bool:
    return is_masked_kind(record["kind"]) and MASK_FIELD not in record["data"]


def is_plain_of(masked: Json, plain: Json) -> bool:
    """True if the masked record commits to the `record` and `salt` of `plain`, and has the same open values."""
    record = plain["record"]
    salt = b64decode(plain["salt"])
    data = dict(masked["data"])
    box = data.pop(MASK_FIELD, "")
    outer = masked | {"data": data}
    digest = b64encode(sha3(salt, canonical(outer), canonical(record))).decode()
    is_committed = len(salt) == SALT_BYTES and box.startswith(digest)
    has_same_head = (
        is_masked_kind(masked["kind"]) and record["kind"] == masked["kind"] and record.keys() == masked.keys()
    )
    return is_committed and has_same_head and agrees(outer, record)


def agrees(outer: Any, plain: Any) -> bool:
    if isinstance(outer, dict):
        return isinstance(plain, dict) and all(name in plain and agrees(outer[name], plain[name]) for name in outer)
    if is_pseudonym(outer):
        return isinstance(plain, str | int | float)
    # Python takes True for 1, so the texts are compared.
    return canonical({"": outer}) == canonical({"": plain})
