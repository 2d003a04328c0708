"""Writes the tables of docs/policy.md: history.csv ends at the last midnight in UTC, and today.csv has the present time.

The payments are generated, so a model learns nothing about real fraud from them.
"""
import csv
from datetime import datetime, timedelta, timezone
from pathlib import Path
from random import Random

DAYS = 45
PAYMENTS_A_DAY = 120
COLUMNS = ["ref", "time", "card", "terminal", "amount"]

random = Random(1)
now = datetime.now(timezone.utc).replace(microsecond=0)
start = now.replace(hour=0, minute=0, second=0) - timedelta(days=DAYS)
history = []


def pay(day, minute, label, card=None, terminal=None, amount=None):
    time = start + timedelta(days=day, minutes=minute)
    card = card or f"C-{random.randrange(400)}"
    terminal = terminal or f"T-{random.randrange(200)}"
    history.append([time.isoformat(), card, terminal, amount or round(random.lognormvariate(3.5, 0.7), 2), label])


for day in range(DAYS):
    for _ in range(PAYMENTS_A_DAY):
        pay(day, random.randrange(1440), "ok")
    # Only this fraud shows in the payment itself.
    pay(day, random.randrange(1440), "fraud", amount=random.randrange(600, 2000))
    # A stolen card pays five times in a few minutes.
    if day % 2 == 0:
        card, minute = f"C-{random.randrange(400)}", random.randrange(1400)
        for step in range(5):
            pay(day, minute + 2 * step, "fraud", card=card)
    # Every fifth day, criminals open a terminal. They use it twice a day for ten days.
    for opened in range(max(0, day - 9), day + 1):
        if opened % 5 == 0:
            for _ in range(2):
                pay(day, random.randrange(1440), "fraud", terminal=f"T-{900 + opened}")

history.sort()
# On another day, the same keys would get other times, and a second import would count them again.
if not Path("history.csv").exists():
    with open("history.csv", "w", newline="") as file:
        rows = [[f"H-{number}", *row] for number, row in enumerate(history, 1)]
        csv.writer(file, lineterminator="\n").writerows([[*COLUMNS, "label"], *rows])

today = [
    ["P-1", now.isoformat(), "C-1", "T-new", 25],
    ["P-2", now.isoformat(), "C-2", "T-new", 1500],
    ["P-3", now.isoformat(), "C-3", "T-940", 25],
    ["P-4", now.isoformat(), "C-4", "T-935", 25],
]
with open("today.csv", "w", newline="") as file:
    csv.writer(file, lineterminator="\n").writerows([COLUMNS, *today])
