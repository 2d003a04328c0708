"""Decides which class of a model means "reject"."""

from typing import Any

from .._errors import PqError

REJECT = {"1", "1.0", "true", "yes", "y", "reject", "rejected", "bad", "fraud", "spam", "attack", "anomaly"}
APPROVE = {"0", "0.0", "false", "no", "n", "approve", "approved", "good", "ok", "legit", "ham", "normal"}


def rejected_class(classes: list[Any], reject: Any, scored: int | None, card: dict[str, Any]) -> int:
    """Returns its place. `scored`: the class of the scores that the user gave. `card`: the earlier one."""
    if reject is not None and reject in classes:
        return classes.index(reject)
    if reject is None:
        if scored == 0 or card.get("output", {}).get("rejectClasses") in ([0], [str(classes[0])]):
            return 0
        names = [str(name).strip().lower() for name in classes]
        # In many tables, 1 is good and 2 is bad.
        is_first = names[0] in REJECT - {"1", "1.0"} or names[1] in APPROVE - {"0", "0.0"}
        is_second = names[1] in REJECT or names[0] in APPROVE or scored == 1
        if is_first != is_second:
            return int(is_second)
    message = f"Say which class a validator must reject: give reject={classes[0]!r} or reject={classes[1]!r}."
    raise PqError("MODEL_CLASSES", message)
