"""Turns records with values of pandas and numpy into JSON, without loading those packages."""

import json
import re
from datetime import date
from decimal import Decimal
from typing import Any
from uuid import UUID

import rfc8785

from ._errors import PqError, reading

Json = dict[str, Any]

MAX_NUMBER = 2**53 - 1
MAX_DEPTH = 16
DEFAULT_RECORD_BYTES = 8176
MAX_RECORD_BYTES = 1_000_000
GAP = object()
SORTED_JSON = json.JSONEncoder(ensure_ascii=False, allow_nan=False, sort_keys=True, separators=(",", ":"))
# Python differs from RFC 8785 in whole floats, exponents, long integers, and the order of names beyond U+FFFF.
MAY_DIFFER = re.compile(r"[0-9](?:\.0[,\]}]|e[-+]|[0-9]{15})|[\U00010000-\U0010ffff]")


def canonical(record: Json) -> bytes:
    """The text of RFC 8785. Python's own encoder is much faster, and gives the same for usual records."""
    text = SORTED_JSON.encode(record)
    return rfc8785.dumps(record) if MAY_DIFFER.search(text) else text.encode()


@reading("RECORD_VALUE", 'A record is like {"kind": "loan", "key": "L-1", "data": {"amount": 5000}}.')
def sized_record(record: Json, limit: int = MAX_RECORD_BYTES) -> tuple[Json, int]:
    """A copy with only values of JSON, and without the fields that are NaN, NA or NaT; and its bytes."""
    if record.keys() - {"kind", "key", "data"}:
        raise PqError("RECORD_FIELD", "A record has only kind, key and data: put everything else into data.")
    if "key" in record and not (isinstance(record["key"], str) and record["key"]):
        raise PqError("RECORD_KEY", "The key of a record must be text that is not empty.")
    copy: Json = plain(record, 0)
    if not isinstance(copy["kind"], str) or not isinstance(copy["data"], dict):
        raise TypeError("kind must be text, and data must have named fields")
    size = len(SORTED_JSON.encode(copy).encode())
    # The limit holds for the canonical text, in which some numbers are a little shorter.
    if limit < size < 2 * limit:
        size = len(canonical(copy))
    if size > limit:
        raise record_big(size, limit)
    return copy, size


def plain_record(record: Json) -> Json:
    return sized_record(record)[0]


def record_big(size: int, limit: int) -> PqError:
    advice = "keep the rest elsewhere and put its hash here."
    if size <= MAX_RECORD_BYTES:
        advice += f" Or the members raise the limit with --max-record-bytes {MAX_RECORD_BYTES},"
        advice += " in pq committee approve and propose."
    return PqError("RECORD_BIG", f"The record has {size} bytes, and at most {limit} are taken: {advice}")


def plain(value: Any, depth: int) -> Any:
    if value is None or isinstance(value, str):
        return value
    if isinstance(value, int | float):
        if abs(value) > MAX_NUMBER:
            raise ValueError("send a number beyond 2^53 as text")
        if isinstance(value, float) and value.is_integer():
            return int(value)
        return value if value == value else GAP
    if depth > MAX_DEPTH + 1:
        raise ValueError("the data is nested too deeply")
    if hasattr(value, "items"):
        fields = {str(name): plain(each, depth + 1) for name, each in value.items()}
        if len(fields) < len(value):
            raise ValueError("two fields have the same name")
        return {name: each for name, each in fields.items() if each is not GAP}
    if isinstance(value, list | tuple) or getattr(value, "ndim", 0) > 0:
        items = [plain(each, depth + 1) for each in value]
        return [None if each is GAP else each for each in items]
    if str(value) in ("<NA>", "NaT"):
        return GAP
    if isinstance(value, Decimal) and not value.is_infinite():
        return GAP if value.is_nan() else f"{value:f}"
    if isinstance(value, UUID):
        return str(value)
    if isinstance(value, date):
        return value.isoformat()
    if type(value).__name__ == "datetime64":
        return str(value)
    if hasattr(value, "dtype") and value.dtype.kind in "biuf":
        return plain(value.item(), depth + 1)
    raise TypeError(f"send a {type(value).__name__} as a number or as text")
