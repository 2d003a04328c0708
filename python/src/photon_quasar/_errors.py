"""The error of this package."""


class PqError(ValueError):
    """A refusal. Programs test its `code`, and its message says what to do."""

    def __init__(self, code: str, message: str) -> None:
        super().__init__(code, message)
        self.code = code
        self.message = message

    def __str__(self) -> str:
        return f"{self.code}: {self.message}"
