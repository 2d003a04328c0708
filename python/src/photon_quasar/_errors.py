"""The error of this package."""

import struct
from collections.abc import Iterator
from contextlib import contextmanager


class PqError(ValueError):
    """A refusal. Programs test its `code`, and its message says what to do."""

    def __init__(self, code: str, message: str) -> None:
        super().__init__(code, message)
        self.code = code
        self.message = message

    def __str__(self) -> str:
        return f"{self.code}: {self.message}"


@contextmanager
def reading(code: str, advice: str) -> Iterator[None]:
    """Gives a code to the errors that malformed input causes."""
    try:
        yield
    except PqError:
        raise
    except (ValueError, TypeError, LookupError, AttributeError, OverflowError, RecursionError, struct.error) as error:
        raise PqError(code, f"{advice} ({type(error).__name__}: {error})") from error
    except OSError as error:
        raise PqError(code, f"{advice} ({error})") from error
