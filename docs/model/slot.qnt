/// The commit rule of rules 3 for one slot of round R, with three honest validators (0, 1, 2) and one liar (3).
/// docs/protocol.md, section 4, states the rule. `npm run model` searches all worlds, views and anchors.
///
/// The slot has the twins A and B. A world in which nobody links B stands for an honest leader.
/// The liar signs every block that it can. A block need not link its author's previous one, which only adds worlds.
module slot {
  /// "" for the right rule, or the name of a wrong one.
  const MISTAKE: str

  pure val HONEST = Set(0, 1, 2)
  pure val LIAR = 3
  pure val N = 4
  pure val F = 1
  pure val Q = N - F

  pure val A = 1
  pure val B = 2
  pure val TWINS = Set(A, B)
  /// As a link: neither twin. As a decision: the slot is skipped.
  pure val NONE = 0

  /// A block of R + 1.
  type Vote = { author: int, links: int }
  /// The rule reads nothing else from the parents of a block of R + 2.
  type Stance = { certifies: Set[int], favours: Set[int] }
  /// A block of R + 2.
  type Judge = { author: int, stance: Stance }
  /// All signed blocks.
  type World = { votes: Set[Vote], judges: Set[Judge] }
  /// The rule reads nothing else from a validator's blocks of R and R + 1. `stances`: those for which it has the parents.
  type Lower = { linkedByAll: Set[int], isBlamed: bool, stances: Set[Stance] }

  pure def voters(votes: Set[Vote]): int = votes.map(v => v.author).size()
  pure def judgesAmong(judges: Set[Judge]): int = judges.map(j => j.author).size()

  // The rule ----------------------------------------------------------------------------------------------------------

  pure def stanceOf(parents: Set[Vote]): Stance = {
    certifies: TWINS.filter(twin => parents.filter(v => v.links == twin).size() >= Q),
    favours: TWINS.filter(twin => parents.filter(v => v.links != twin).size() <= F),
  }

  /// A valid block has a quorum of parents, of distinct authors.
  pure def stancesOn(votes: Set[Vote]): Set[Stance] =
    votes.powerset().filter(parents => parents.size() >= Q and voters(parents) == parents.size()).map(stanceOf)

  /// A validator holds the twins `held`, and the blocks `votes`.
  pure def lowerOf(held: Set[int], votes: Set[Vote], stances: Set[Stance]): Lower = {
    linkedByAll: held.filter(twin =>
      voters(votes.filter(v => v.links == twin)) >= if (MISTAKE == "all links but one") N - 1 else N),
    isBlamed: voters(votes) >= Q and held.forall(twin => voters(votes.filter(v => v.links != twin)) >= Q),
    stances: stances,
  }

  /// Every decision whose condition holds, so that the order of the checks does not matter.
  pure def directly(lower: Lower, judges: Set[Judge]): Set[int] = {
    val certified = TWINS.filter(twin => judgesAmong(judges.filter(j => j.stance.certifies.contains(twin))) >= Q)
    val isSkipped = and {
      lower.isBlamed or MISTAKE == "skip without Q against",
      MISTAKE == "skip at R + 1" or judgesAmong(judges.filter(j => j.stance.favours == Set())) >= Q,
    }
    lower.linkedByAll.union(certified).union(if (isSkipped) Set(NONE) else Set())
  }

  /// `history`: the blocks of R + 2 that the anchor reaches.
  pure def indirectly(history: Set[Judge]): Set[int] = {
    val certified = TWINS.filter(twin => history.exists(j => j.stance.certifies.contains(twin)))
    val favoured = TWINS.filter(twin =>
      if (MISTAKE == "no favouring") false
      else if (MISTAKE == "some for all") history.exists(j => j.stance.favours.contains(twin))
      else history.forall(j => j.stance.favours.contains(twin)))
    if (certified != Set()) certified else if (favoured != Set()) favoured else Set(NONE)
  }

  // What can happen ---------------------------------------------------------------------------------------------------

  /// The honest validators are alike, so their links are in descending order.
  pure val ROUNDS_OF_VOTES: Set[Set[Vote]] = tuples(0.to(2), 0.to(2), 0.to(2))
    .filter(((a, b, c)) => a >= b and b >= c)
    .map(((a, b, c)) => Set({ author: 0, links: a }, { author: 1, links: b }, { author: 2, links: c })
      .union(0.to(2).map(twin => { author: LIAR, links: twin })))

  pure def rank(stance: Stance): int =
    stance.certifies.fold(0, (sum, twin) => sum + 4 * twin) + stance.favours.fold(0, (sum, twin) => sum + twin)

  /// Their stances are in descending order too. A block that nobody holds stands for a validator without a block.
  pure def worldsOn(votes: Set[Vote]): Set[World] = {
    val stances = stancesOn(votes)
    tuples(stances, stances, stances)
      .filter(((a, b, c)) => rank(a) >= rank(b) and rank(b) >= rank(c))
      .map(((a, b, c)) => {
        votes: votes,
        judges: Set({ author: 0, stance: a }, { author: 1, stance: b }, { author: 2, stance: c })
          .union(stances.map(stance => { author: LIAR, stance: stance })),
      })
  }

  /// A validator may hold any blocks whose parents it holds.
  pure def lowersOf(votes: Set[Vote]): Set[Lower] = votes.powerset().map(part => {
    val stances = stancesOn(part)
    TWINS.powerset()
      .filter(held => part.forall(v => v.links == NONE or held.contains(v.links)))
      .map(held => lowerOf(held, part, stances))
  }).flatten()

  pure def viewsOn(lower: Lower, world: World): Set[Set[Judge]] =
    world.judges.filter(j => lower.stances.contains(j.stance)).powerset()

  /// An anchor reaches a quorum of R + 2, and perhaps several blocks of the liar.
  pure def historiesOf(world: World): Set[Set[Judge]] = world.judges.powerset().filter(h => judgesAmong(h) >= Q)

  // What must hold ----------------------------------------------------------------------------------------------------

  /// All direct decisions agree, and every anchor agrees with them. Two indirect decisions have the same anchor.
  pure def agree(direct: Set[int], indirect: Set[int]): bool = direct == Set() or direct.union(indirect).size() == 1

  // As a search of everything -----------------------------------------------------------------------------------------

  type Finding = { world: World, direct: Set[int], indirect: Set[int], isAmbiguous: bool }

  pure def findingsOn(votes: Set[Vote]): Set[Finding] = {
    val lowers = lowersOf(votes)
    worldsOn(votes).map(world => {
      val byAnchor = historiesOf(world).map(indirectly)
      {
        world: world,
        direct: lowers.map(lower => viewsOn(lower, world).map(view => directly(lower, view)).flatten()).flatten(),
        indirect: byAnchor.flatten(),
        isAmbiguous: byAnchor.exists(decisions => decisions.size() > 1),
      }
    })
  }

  var result: { worlds: int, decided: Set[int], violations: Set[Finding] }

  // As a state machine: for `quint run --invariant=safe` (random walks) and `quint verify` ----------------------------

  var seen: { world: World, direct: Set[int], indirect: Set[int] }
  pure val NO_RESULT = { worlds: 0, decided: Set(), violations: Set() }

  action init = {
    nondet votes = ROUNDS_OF_VOTES.oneOf()
    nondet world = worldsOn(votes).oneOf()
    all { seen' = { world: world, direct: Set(), indirect: Set() }, result' = NO_RESULT }
  }
  /// One more validator decides by its view, and one more by an anchor.
  action step = {
    nondet lower = lowersOf(seen.world.votes).oneOf()
    nondet view = viewsOn(lower, seen.world).oneOf()
    nondet history = historiesOf(seen.world).oneOf()
    all {
      seen' = {
        ...seen,
        direct: seen.direct.union(directly(lower, view)),
        indirect: seen.indirect.union(indirectly(history)),
      },
      result' = result,
    }
  }
  val safe = agree(seen.direct, seen.indirect)

  action search = {
    val findings = ROUNDS_OF_VOTES.map(findingsOn).flatten()
    all {
      result' = {
        worlds: findings.size(),
        decided: findings.map(found => found.direct).flatten(),
        violations: findings.filter(found => found.isAmbiguous or not(agree(found.direct, found.indirect))),
      },
      seen' = { world: { votes: Set(), judges: Set() }, direct: Set(), indirect: Set() },
    }
  }
}

module right { import slot(MISTAKE = "").* }
module early_skip { import slot(MISTAKE = "skip at R + 1").* }
module unblamed_skip { import slot(MISTAKE = "skip without Q against").* }
module no_favouring { import slot(MISTAKE = "no favouring").* }
module some_for_all { import slot(MISTAKE = "some for all").* }
module all_but_one { import slot(MISTAKE = "all links but one").* }
