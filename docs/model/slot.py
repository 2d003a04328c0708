"""Proves with Z3 that one slot of consensus rules 3 is safe, for every committee and all stakes.

Only sums of stake matter, so the rules of docs/protocol.md become linear arithmetic. Stakes are real numbers here,
which only adds cases. Liars sign every block that they can. A and B are any two blocks of the slot in round R.
Exits with 1 unless the rules are safe and each wrong rule has a counterexample.
"""

import sys
from collections.abc import Callable
from dataclasses import dataclass
from itertools import product

from z3 import And, Bool, BoolRef, If, Implies, Not, Or, Real, RealVector, Solver, Sum, sat, unsat

A = 0
B = 1
TOTAL = Real("N")
FAULTY = Real("f")
QUORUM = TOTAL - FAULTY
LIARS = Real("liars")
# The honest stake of round R + 1 that lists A, that lists B, and that lists neither.
VOTES = RealVector("votes", 3)


@dataclass(frozen=True)
class Rules:
    """The defaults are the right rules. Each other value is a mistake that the proof must notice."""

    early_commit_needs_all: bool = True
    skip_needs_quorum_against: bool = True
    skip_needs_quorum_not_favouring: bool = True
    anchor_counts_favouring: bool = True
    anchor_needs_all_favouring: bool = True
    liars_are_at_most_f: bool = True


class Group:
    """The blocks of round R + 2 that certify and favour the same blocks of the slot."""

    def __init__(self, certifies: tuple[bool, ...], favours: tuple[bool, ...]) -> None:
        self.certifies = certifies
        self.favours = favours
        self.name = f"{certifies} {favours}"
        self.honest_stake = Real(f"stake {self.name}")
        # True if the history of the anchor, which the protocol calls X, has such a block.
        self.is_reached = Bool(f"reached {self.name}")

    def has_valid_parents(self) -> BoolRef:
        honest = RealVector(f"honest parents {self.name}", 3)
        lying = RealVector(f"lying parents {self.name}", 3)
        parents = [first + second for first, second in zip(honest, lying, strict=True)]
        return And(
            Sum(parents) >= QUORUM,
            Sum(lying) <= LIARS,
            *[stake >= 0 for stake in honest + lying],
            *[stake <= votes for stake, votes in zip(honest, VOTES, strict=True)],
            *[(parents[block] >= QUORUM) == self.certifies[block] for block in (A, B)],
            *[(Sum(parents) - parents[block] <= FAULTY) == self.favours[block] for block in (A, B)],
        )


GROUPS = [Group(flags[:2], flags[2:]) for flags in product((False, True), repeat=4)]


def quorum_has(holds: Callable[[Group], BoolRef | bool]) -> BoolRef:
    return Sum([If(holds(group), group.honest_stake, 0) for group in GROUPS]) + LIARS >= QUORUM


def anchor_reaches(holds: Callable[[Group], bool]) -> BoolRef:
    return Or([group.is_reached for group in GROUPS if holds(group)])


def is_possible(rules: Rules) -> BoolRef:
    """An honest member has at most one block in a round, and every block has a quorum of parents."""
    return And(
        TOTAL > 3 * FAULTY,
        LIARS >= 0,
        LIARS <= FAULTY if rules.liars_are_at_most_f else LIARS < 2 * QUORUM - TOTAL,
        *[votes >= 0 for votes in VOTES],
        Sum(VOTES) + LIARS <= TOTAL,
        *[group.honest_stake >= 0 for group in GROUPS],
        Sum([group.honest_stake for group in GROUPS]) + LIARS <= TOTAL,
        *[Implies(Or(group.honest_stake > 0, group.is_reached), group.has_valid_parents()) for group in GROUPS],
        quorum_has(lambda group: group.is_reached),
    )


def may_commit(block: int, rules: Rules) -> BoolRef:
    needed = TOTAL if rules.early_commit_needs_all else QUORUM
    return Or(VOTES[block] + LIARS >= needed, quorum_has(lambda group: group.certifies[block]))


def may_skip(block: int, rules: Rules) -> BoolRef:
    """A skip needs this for every block of the slot, so asking it of one block only adds cases."""
    return And(
        Implies(rules.skip_needs_quorum_against, Sum(VOTES) - VOTES[block] + LIARS >= QUORUM),
        Implies(rules.skip_needs_quorum_not_favouring, quorum_has(lambda group: not group.favours[block])),
    )


def anchor_commits(block: int, rules: Rules) -> BoolRef:
    all_favour = Not(anchor_reaches(lambda group: not group.favours[block]))
    some_favour = anchor_reaches(lambda group: group.favours[block])
    is_favoured = all_favour if rules.anchor_needs_all_favouring else some_favour
    return Or(anchor_reaches(lambda group: group.certifies[block]), And(rules.anchor_counts_favouring, is_favoured))


def may_disagree(rules: Rules) -> BoolRef:
    return Or(
        And(may_commit(A, rules), Or(may_commit(B, rules), may_skip(A, rules), Not(anchor_commits(A, rules)))),
        And(anchor_commits(A, rules), Or(may_skip(A, rules), anchor_commits(B, rules))),
    )


def is_as_expected(name: str, rules: Rules) -> bool:
    solver = Solver()
    solver.add(is_possible(rules), may_disagree(rules))
    result = solver.check()
    print(f"{name}: {'safe' if result == unsat else 'violation' if result == sat else 'unknown'}")
    return bool(result == (unsat if rules == Rules() else sat))


if __name__ == "__main__":
    results = [is_as_expected("Rules 3", Rules())]
    results += [is_as_expected(f"Without {name}", Rules(**{name: False})) for name in vars(Rules())]
    sys.exit(0 if all(results) else 1)
