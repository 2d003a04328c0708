/// What a validator may forget: rules A1 and A4, for three honest validators (0, 1, 2) and one liar (3).
/// docs/testing.md explains the model. `npm run model` searches all of its states.
module forgetting {
  /// Rule A1: a validator skips missing parents only below the garbage-collection round of a commit that it can prove.
  /// Off: below that of its newest commit.
  const SKIP_ONLY_PROVEN: bool
  /// Rule A4: a validator orders only so many commits above the newest one that it can prove.
  const BOUND_UNPROVEN: bool

  pure val HONEST = Set(0, 1, 2)
  /// GC_DEPTH_ROUNDS. In the code 60.
  pure val GC_DEPTH = 2
  /// MAX_CERTIFICATE_COMMITS: the commits that one certificate can prove. In the code 100.
  pure val CERTIFICATE_COMMITS = 3
  /// The commit that ends the epoch. Commit k has its leader in round k.
  pure val LAST = 4

  type State = {
    // Commits up to here follow from blocks that everybody can fetch.
    shared: int,
    // By honest validator: the newest commit that it ordered.
    ordered: int -> int,
    // By honest validator: the newest commit that it can prove with a certificate.
    proven: int -> int,
    // Commits for which some honest validator holds a certificate. Certificates are kept for ever.
    certificates: Set[int],
    // The liar made up a parent in this round, and an honest validator accepted its child. 0: not yet.
    madeUp: int,
    // `shared` at that moment: later commits may need blocks that link the child.
    sharedBefore: int,
  }

  type Event =
    // The liar and two honest validators make a round. All who get its blocks can order one commit more.
    | Round
    // This validator orders its next commit.
    | Order(int)
    // This validator gets a certificate for this commit, and the commits up to it.
    | Certify({ node: int, commit: int })
    // The liar sends this validator a block with a made-up parent, and the validator accepts it.
    | Accept(int)

  pure def larger(a: int, b: int): int = if (a > b) a else b
  pure def smaller(a: int, b: int): int = if (a < b) a else b

  // The rules ---------------------------------------------------------------------------------------------------------

  pure def gcRound(commit: int): int = larger(0, commit - GC_DEPTH)

  /// Missing parents at or below this round are skipped (`Dag.floorRound`).
  pure def floor(ordered: int, proven: int): int = gcRound(if (SKIP_ONLY_PROVEN) proven else ordered)

  /// The newest commit that may be ordered (`Pipeline.#nextCommit`).
  pure def orderLimit(proven: int): int =
    if (BOUND_UNPROVEN) smaller(LAST, proven + CERTIFICATE_COMMITS) else LAST

  // What can happen ---------------------------------------------------------------------------------------------------

  pure val start: State = {
    shared: 0,
    ordered: HONEST.mapBy(_ => 0),
    proven: HONEST.mapBy(_ => 0),
    certificates: Set(),
    madeUp: 0,
    sharedBefore: 0,
  }

  pure def floorOf(s: State, node: int): int = floor(s.ordered.get(node), s.proven.get(node))

  /// The liar can show a block to one validator alone. This validator is then one commit ahead of what is shared.
  pure def canOrder(s: State, node: int): bool =
    s.ordered.get(node) <= s.shared and s.ordered.get(node) < orderLimit(s.proven.get(node))

  /// A certificate needs three of four: two honest validators that executed the commit, and the liar if it likes.
  /// Whoever lacks the commits can take them with the certificate, from the liar too.
  pure def canCertify(s: State, node: int, commit: int): bool = and {
    commit > s.proven.get(node),
    commit <= s.ordered.get(node) + CERTIFICATE_COMMITS,
    HONEST.filter(other => s.ordered.get(other) >= commit).size() >= 2,
  }

  /// The worst place for a made-up parent is just at the floor: others get there last.
  pure def canBeTricked(s: State, node: int): bool =
    s.madeUp == 0 and floorOf(s, node) > 0 and s.proven.get(node) < LAST

  pure def events(s: State): Set[Event] = Set(
    if (s.shared < LAST) Set(Round) else Set(),
    HONEST.filter(node => canOrder(s, node)).map(node => Order(node)),
    tuples(HONEST, 1.to(LAST))
      .filter(((node, commit)) => canCertify(s, node, commit))
      .map(((node, commit)) => Certify({ node: node, commit: commit })),
    HONEST.filter(node => canBeTricked(s, node)).map(node => Accept(node)),
  ).flatten()

  pure def after(s: State, event: Event): State = match event {
    | Round => { ...s, shared: s.shared + 1 }
    | Order(node) => { ...s, ordered: s.ordered.set(node, s.ordered.get(node) + 1) }
    | Certify(c) => {
        ...s,
        ordered: s.ordered.set(c.node, larger(s.ordered.get(c.node), c.commit)),
        proven: s.proven.set(c.node, c.commit),
        certificates: s.certificates.union(Set(c.commit)),
      }
    | Accept(node) => { ...s, madeUp: floorOf(s, node), sharedBefore: s.shared }
  }

  // What must hold ----------------------------------------------------------------------------------------------------

  type Position = { ordered: int, proven: int }

  /// How far this validator gets if the liar is silent from now on, with all that honest validators can send it.
  pure def caughtUp(s: State, node: int): Position = {
    // Blocks of an epoch are served by whoever is still in it.
    val isServed = HONEST.exists(other => other != node and s.proven.get(other) < LAST)
    val now = { ordered: s.ordered.get(node), proven: s.proven.get(node) }
    1.to(LAST).fold(now, (at, _) => {
      val isWaiting = s.madeUp > floor(at.ordered, at.proven)
      val reachable = smaller(if (isWaiting) s.sharedBefore else s.shared, orderLimit(at.proven))
      val ordered = if (isServed) larger(at.ordered, reachable) else at.ordered
      // A certificate leads over at most so many commits. The one that ends the epoch is also sent by itself.
      val proven = s.certificates.filter(commit => or {
        commit <= at.proven + CERTIFICATE_COMMITS,
        commit > ordered and commit <= ordered + CERTIFICATE_COMMITS,
        commit == LAST and ordered == LAST,
      }).fold(at.proven, larger)
      { ordered: larger(ordered, proven), proven: proven }
    })
  }

  /// Every block that an honest validator accepted can be accepted by every other one. Else the others wait for ever.
  pure def nobodyWaitsForEver(s: State): bool = s.madeUp == 0 or HONEST.forall(node => {
    val at = caughtUp(s, node)
    s.madeUp <= floor(at.ordered, at.proven)
  })

  /// If one honest validator has left the epoch, every other one can follow.
  pure def nobodyIsLeftBehind(s: State): bool =
    HONEST.exists(node => s.proven.get(node) == LAST) implies HONEST.forall(node => caughtUp(s, node).proven == LAST)

  // As a state machine: for `quint run` (random walks) and `quint verify` (Apalache) ----------------------------------

  var state: State
  action init = state' = start
  action step = {
    nondet event = events(state).oneOf()
    state' = after(state, event)
  }
  val safe = nobodyWaitsForEver(state) and nobodyIsLeftBehind(state)
}

module all_rules { import forgetting(SKIP_ONLY_PROVEN = true, BOUND_UNPROVEN = true).* }
module without_a1 { import forgetting(SKIP_ONLY_PROVEN = false, BOUND_UNPROVEN = true).* }
module without_a4 { import forgetting(SKIP_ONLY_PROVEN = true, BOUND_UNPROVEN = false).* }
