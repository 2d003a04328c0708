"""Measures what masked card payments still reveal, and what coarser fields cost.

Usage: privacy.py cards.csv.gz. It needs lightgbm, pandas and scikit-learn. The split and the model are those of
train.py. No validator runs: the windows are computed here, so the figures differ a little from those of the benchmark.
"""

import sys

import lightgbm
import numpy as np
import pandas as pd

DAY = 86_400
BANKS = 4
BUCKETS = 32
LABEL_DELAY = 7 * DAY
KNOWN_PURCHASES = 4

payments = pd.read_csv(sys.argv[1], parse_dates=["time"])
seconds = payments.time.to_numpy().astype("datetime64[s]").astype("int64")
customer = payments.customer.to_numpy()
terminal = payments.terminal.to_numpy()
amount = payments.amount.to_numpy()
fraud = payments.fraud.to_numpy()
bank = customer % BANKS
ones = np.ones(len(payments))

day = payments.time.dt.normalize()
stolen = day[(fraud == 1) & (day >= "2018-07-25")].groupby(payments.customer).min()
is_known = payments.customer.map(stolen) < day - pd.Timedelta(days=7)
train = day.between("2018-07-25", "2018-07-31").to_numpy()
test = (day.between("2018-08-08", "2018-08-14") & ~is_known).to_numpy()

random = np.random.default_rng(1)
purchases = [rows for rows in payments.groupby("customer").indices.values() if len(rows) >= KNOWN_PURCHASES]
known = np.array([random.choice(rows, KNOWN_PURCHASES, replace=False) for rows in purchases])


def window(group: np.ndarray, time: np.ndarray, days: int, value: np.ndarray, delay: int = 0) -> np.ndarray:
    """Sums `value` over the group's rows up to each row, or up to `delay` seconds before it."""
    order = np.argsort(group, kind="stable")
    base = group[order].astype("int64") << 32
    times = time[order]
    step = days * DAY // BUCKETS
    sums = np.r_[0, np.cumsum(value[order])]
    low = np.searchsorted(base + times, base + (times // step - BUCKETS) * step)
    if not delay:
        recent = np.searchsorted(base + times, base + times - days * DAY, "right")
        low = np.where(times[recent] // step > times // step - BUCKETS, recent, low)
    high = np.searchsorted(base + times, base + times - delay, "right") if delay else np.arange(len(times)) + 1
    result = np.empty(len(times))
    result[order] = sums[np.maximum(high, low)] - sums[low]
    return result


def customer_windows(time: np.ndarray, amounts: np.ndarray) -> list[np.ndarray]:
    columns = []
    for days in (1, 7, 30):
        count = window(customer, time, days, ones)
        columns += [count, window(customer, time, days, amounts) / count]
    return columns


def terminal_windows(time: np.ndarray, ids: np.ndarray) -> list[np.ndarray]:
    columns = []
    for days in (8, 14, 37):
        columns += [window(ids, time, days, ones), window(ids, time, days, fraud, LABEL_DELAY)]
    return columns


def caught(columns: list[np.ndarray]) -> str:
    """The share of the fraud that a model on these columns catches at 1 % false alarms."""
    features = np.column_stack(columns)
    model = lightgbm.LGBMClassifier(
        n_estimators=150, learning_rate=0.05, num_leaves=15, min_child_samples=40, reg_lambda=5, n_jobs=1, verbose=-1
    )
    scores = model.fit(features[train], fraud[train]).booster_.predict(features[test], num_threads=1)
    threshold = np.quantile(scores[fraud[test] == 0], 0.99)
    return f"{(scores[fraud[test] == 1] > threshold).mean():.1%}"


def singled_out(*columns: np.ndarray) -> np.ndarray:
    """The percentages of customers who alone, in their bank, fit one to four of their purchases."""
    table = pd.DataFrame(np.column_stack([bank, *columns]))
    cells = table.groupby(list(table.columns)).ngroup().to_numpy()
    wanted = np.isin(cells, cells[known])
    customers: dict[int, set[int]] = {}
    for cell, who in zip(cells[wanted].tolist(), customer[wanted].tolist(), strict=True):
        customers.setdefault(cell, set()).add(who)
    hits = np.zeros(KNOWN_PURCHASES)
    for own in cells[known].tolist():
        candidates = customers[own[0]]
        for i, cell in enumerate(own):
            candidates = candidates & customers[cell]
            hits[i] += len(candidates) == 1
    return (100 * hits / len(known)).round(1)


def rounded(values: np.ndarray, steps_per_doubling: int) -> np.ndarray:
    return 2 ** (np.round(steps_per_doubling * np.log2(np.maximum(values, 0.01))) / steps_per_doubling)


print(f"{fraud[test].sum()} frauds in the test week")
own = customer_windows(seconds, amount)
shared = terminal_windows(seconds, terminal)
earlier_count = window(customer, seconds, 30, ones) - 1
earlier_mean = (window(customer, seconds, 30, amount) - amount) / np.maximum(earlier_count, 1)
ratio = np.where(earlier_count > 0, rounded(amount / np.maximum(earlier_mean, 0.01), 2), np.nan)
print("customer hidden with a ratio, terminal shared:", caught([amount, ratio, *shared]))
print("customer hidden, terminal shared:", caught([amount, *shared]))
print("customer own, terminal shared:", caught([amount, *own, *shared]))
print("customer own, terminal own:", caught([amount, *own, *terminal_windows(seconds, terminal * BANKS + bank)]))

for name, step, amounts in [
    ("second, cent", 1, amount),
    ("hour, nearest 10", 3600, amount.round(-1)),
    ("day, power of two", DAY, rounded(amount, 1)),
]:
    times = seconds // step * step
    print(
        f"{name}: singled out {singled_out(times, amounts)},",
        f"by one with its terminal {singled_out(times, amounts, terminal)[0]},",
        f"caught {caught([amounts, *customer_windows(times, amounts), *terminal_windows(times, terminal)])}",
    )
