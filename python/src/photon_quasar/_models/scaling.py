"""Finds how a column of numbers was computed from its field: by a logarithm or a power, bounds and a scaler.

A tree's threshold is a value of the training, or lies halfway between two. So the last bit of a scaled number can
decide the branch, and the search looks for the very constants and roundings that Python used.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace

import numpy as np

from .features import Array, Feature, Field, same

# A way to compute a scaled feature from an offset and a factor. Its values rise with the offset.
Form = Callable[[Feature, float, float], Feature]

# Each form has True if it divides by its factor.
FLOAT64_FORMS: list[tuple[Form, bool]] = [
    (lambda x, offset, factor: x.apply("scale", -offset, factor), True),
    (lambda x, offset, factor: x.apply("linear", factor, offset), False),
]
FLOAT32_FORMS: list[tuple[Form, bool]] = [
    (lambda x, offset, factor: x.apply("scale", -offset, factor).apply("float32"), True),
    (lambda x, offset, factor: _in_float32(x, "scale", (-offset, 1), (0, factor)), True),
    (lambda x, offset, factor: _in_float32(x, "linear", (factor, 0), (1, offset)), False),
]
MAX_HALVINGS = 64
MAX_EXPONENT = 64
# An amount is often divided before its logarithm, as from wei to gwei or ether.
COIN_UNITS = (1e6, 1e8, 1e9, 1e18)
# A number that stands for a gap, such as -999, has at least this many rows.
MIN_MARKER_ROWS = 3


def numeric_feature(field: Field, wanted: Array, is_float32: bool) -> Feature | None:
    """`wanted`: the column's value for each key of the field."""
    plain = Feature(field.path, field, field.keys)
    if same(field.keys, wanted) and not is_float32:
        return plain
    if same(field.keys.astype(np.float32), wanted):
        return plain.apply("float32")
    steps = np.diff(wanted)
    if len(wanted) < 3 or min(np.sum(steps < 0), np.sum(steps > 0)) > 1:
        return None
    markers = [key for key in field.keys[field.counts >= MIN_MARKER_ROWS] if key in (0, *field.keys[[0, -1]])]
    for marker in [None, *markers]:
        source = plain if marker is None else plain.apply("null_if", marker)
        is_number = ~np.isnan(source.values)
        for base in _bases(source):
            if not np.isfinite(base.values + wanted)[is_number].all():
                continue
            found = _scaled(base, wanted, is_number, 3 if base is plain else 5) or _bounded(base, wanted, is_number)
            if found is not None:
                return found if marker is None else found.apply("default", wanted[~is_number][0])
    return _power(plain, wanted, "yeo_johnson") or _power(plain, wanted, "power")


def _power(x: Feature, wanted: Array, name: str) -> Feature | None:
    """A power whose exponent was fitted, as by PowerTransformer. Three points give it, and the others must agree."""
    if len(np.unique(wanted)) < 6 or not np.isfinite(wanted).all() or (np.diff(wanted) < 0).any():
        return None
    shares = (wanted - wanted[0]) / (wanted[-1] - wanted[0])
    middle = np.abs(shares - 0.5).argmin()
    points = replace(x, values=x.values[[0, middle, -1]])
    # The search must not meet the exponent 0, at which a power has no curve.
    exponent = 1 / 3
    for step in MAX_EXPONENT / 2.0 ** np.arange(1, MAX_HALVINGS):
        first, second, third = points.apply(name, exponent).values
        share = (second - first) / (third - first)
        is_too_curved = share > shares[middle] if np.isfinite(share) else exponent < 0
        exponent += step if is_too_curved else -step
    found = _scaled(x.apply(name, exponent), wanted, np.isfinite(wanted), 6)
    return found if found and np.allclose(found.values, wanted, rtol=1e-6, atol=1e-6) else None


def _bases(x: Feature) -> Iterator[Feature]:
    yield x
    for shift in (1, 0, 1 - np.nanmin(x.values)):
        yield x.apply("log_plus", shift)
    yield x.apply("log1p")
    yield x.apply("clip", 0, np.nan).apply("log_plus", 1)
    for exponent in (0.5, 2):
        yield x.apply("power", exponent)
    for unit in COIN_UNITS if x.field.path.startswith("number(") else ():
        yield x.apply("scale", 0, unit).apply("log_plus", 1)


def _bounded(base: Feature, wanted: Array, among: Array) -> Feature | None:
    ends = (wanted[among].min(), wanted[among].max())
    low, high = (end if np.sum(wanted[among] == end) > 1 else np.nan for end in ends)
    found = _scaled(base, wanted, among & (wanted != low) & (wanted != high), 5)
    clipped = found and found.apply("clip", low, high)
    return clipped if clipped and np.allclose(clipped.values[among], wanted[among], rtol=1e-6) else None


def _scaled(base: Feature, wanted: Array, among: Array, least_points: int) -> Feature | None:
    x = base.values[among]
    y = wanted[among]
    if len(x) < least_points or np.ptp(x) == 0 or np.ptp(y) == 0:
        return None
    if np.allclose(x, y, rtol=1e-14, atol=0):
        return base
    if same(x.astype(np.float32), y):
        return base.apply("float32")
    slope = np.sum((x - x.mean()) * (y - y.mean())) / np.sum((x - x.mean()) ** 2)
    intercept = y.mean() - slope * x.mean()
    error = np.abs(x * slope + intercept - y).max()
    size = np.abs(y).max() + abs(intercept)
    is_float32 = error > 1e-13 * size and same(y.astype(np.float32), y)
    noise = size * (5e-7 if is_float32 else 1e-13)
    if not error <= noise:
        return None
    for form, divides in FLOAT32_FORMS if is_float32 else FLOAT64_FORMS:
        constants = slope > 0 and _constants(form, divides, replace(base, values=x), y, slope, noise)
        if constants:
            return form(base, *constants)
    return base.apply("scale", x[y == 0][0] if 0 in y else -intercept / slope, 1 / slope)


def _constants(
    form: Form, divides: bool, x: Feature, y: Array, slope: float, noise: float
) -> tuple[float, float] | None:
    """The offset and the factor with which the form gives exactly `y`, by two nested bisections."""
    nearest = np.abs(y).argmin()

    def offset_for(factor: float) -> tuple[float | None, bool]:
        """Also returns True if the line is too steep."""
        offset = y[nearest] * factor - x.values[nearest] if divides else y[nearest] - x.values[nearest] * factor
        step = noise * factor if divides else noise
        for _ in range(MAX_HALVINGS):
            errors = form(x, offset, factor).values - y
            if not errors.any():
                return offset, False
            if errors.min() < 0 < errors.max():
                return None, y[errors > 0].mean() > y[errors < 0].mean()
            if offset + step == offset:
                break
            offset += step if errors.min() < 0 else -step
            step /= 2
        return None, np.sum(errors * y) > 0

    factor = 1 / slope if divides else slope
    neighbours = [
        float(precision(factor) + distance * np.spacing(precision(factor)))
        for distance in (0, 1, -1, 2, -2, 3, -3)
        for precision in (np.float32, np.float64)
    ]
    for neighbour in neighbours:
        if (offset := offset_for(neighbour)[0]) is not None:
            return offset, neighbour
    step = factor * noise / np.ptp(y)
    while factor + step != factor:
        offset, is_steep = offset_for(factor)
        if offset is not None:
            return offset, factor
        factor += step if is_steep == divides else -step
        step /= 2
    return None


def _in_float32(x: Feature, name: str, *steps: tuple[float, float]) -> Feature:
    for constants in steps:
        x = x.apply("float32").apply(name, *constants)
    return x.apply("float32")
