"""Decides which class of a model means "reject"."""

from typing import Any

from .._errors import PqError

# This remark in a card tells the class that a call has chosen from one that the user has written.
CHOSEN = "_chosenClass"
REJECT = {"1", "1.0", "true", "yes", "reject", "rejected", "bad", "fraud", "spam", "attack", "anomaly"}
APPROVE = {"0", "0.0", "false", "no", "approve", "approved", "good", "ok", "legit", "ham", "normal"}


def rejected_class(classes: list[Any], reject: Any, scored: int | None, card: dict[str, Any]) -> tuple[int, bool]:
    """Its place, and False if the user wrote it into the earlier card. `scored`: the class of the user's scores."""
    if reject is not None and reject in classes:
        return classes.index(reject), True
    if reject is None:
        for place, name in enumerate(classes):
            if card.get("output", {}).get("rejectClasses") in ([place], [str(name)]) and card.get(CHOSEN) != place:
                return place, False
        if scored == 0:
            return 0, True
        names = [str(name).strip().lower() for name in classes]
        # In many tables, 1 is good and 2 is bad.
        is_first = names[0] in REJECT - {"1", "1.0"} or names[1] in APPROVE - {"0", "0.0"}
        is_second = names[1] in REJECT or names[0] in APPROVE or scored == 1
        if is_first != is_second:
            return int(is_second), True
    message = f"Say which class a validator must reject: give reject={classes[0]!r} or reject={classes[1]!r}."
    raise PqError("MODEL_CLASSES", message)
