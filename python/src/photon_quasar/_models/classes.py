"""Decides which class of a model means "reject"."""

from typing import Any

from .._errors import PqError

REJECT = {"1", "1.0", "true", "yes", "reject", "rejected", "bad", "fraud", "spam", "attack", "anomaly"}
APPROVE = {"0", "0.0", "false", "no", "approve", "approved", "good", "ok", "legit", "ham", "normal"}


def require_minority(classes: list[Any], rejected: int, scores: Any) -> None:
    """For an assumed class. A label such as 1 may as well mean "approved", and most records are usually good."""
    share = float((scores > 0.5).mean())
    if share > 0.5 and str(classes[rejected]).strip().lower() in ("1", "1.0", "true", "yes"):
        raise PqError(
            "MODEL_CLASSES",
            f"If class {classes[rejected]!r} meant reject, a validator would reject {share:.0%} of these rows. "
            f"If it marks the good records, give reject={classes[1 - rejected]!r}. "
            f"If it marks the bad ones, give reject={classes[rejected]!r}.",
        )


def rejected_class(classes: list[Any], reject: Any, scored: int | None, card: dict[str, Any]) -> tuple[int, Any]:
    """Its place, and the remark `_classes` for the card. `scored`: the class of the user's scores.

    The earlier card's class stays only if the user chose it, and if the labels are the same. The remark tells both.
    """
    remark = {"labels": classes}
    if reject is not None and reject in classes:
        return classes.index(reject), remark
    if reject is None:
        earlier = card.get("_classes", remark)
        for place, name in enumerate(classes if earlier.get("labels") == classes else []):
            is_written = card.get("output", {}).get("rejectClasses") in ([place], [str(name)])
            if is_written and earlier.get("inferred") != place:
                return place, remark
        if scored == 0:
            return 0, remark | {"inferred": 0}
        names = [str(name).strip().lower() for name in classes]
        # In many tables, 1 is good and 2 is bad.
        is_first = names[0] in REJECT - {"1", "1.0"} or names[1] in APPROVE - {"0", "0.0"}
        is_second = names[1] in REJECT or names[0] in APPROVE or scored == 1
        if is_first != is_second:
            return int(is_second), remark | {"inferred": int(is_second)}
    message = f"Say which class a validator must reject: give reject={classes[0]!r} or reject={classes[1]!r}."
    raise PqError("MODEL_CLASSES", message)
