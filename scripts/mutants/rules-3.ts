/** Consensus rules 3: the commit rule, one commit for a round, its time, and early votes. */
import type { Mutant } from '../mutants.ts';
import type { SimulatedMutant } from './simulated.ts';

const RULE = 'kernels/twin/commit-rule.ts';
const PRISM = 'consensus/prism/prism.ts';
const VIEWS = ['consensus/prism/partial-views'];
const UNIT = ['consensus/rules-3'];
const NETWORK = ['sim/rules-3'];

const OLD_TIME = {
  name: "rules 3: proposals are opened with the time of the leader's parents",
  file: PRISM,
  from: 'const witnesses = isFresh(this.#committee, leader, refs)',
  to: 'const witnesses = false',
};

export const SIMULATED_RULES_3_MUTANTS: readonly SimulatedMutant[] = [{ ...OLD_TIME, scenario: 'silence' }];

export const RULES_3_MUTANTS: readonly Mutant[] = [
  // The waits before a block
  {
    name: 'whole rounds: the free wait takes a whole round',
    file: 'consensus/photon/pacemaker.ts',
    from: 'FREE_WAIT_DIVISOR = 3',
    to: 'FREE_WAIT_DIVISOR = 1',
    tests: ['consensus/photon/pacemaker'],
  },
  {
    name: 'whole rounds: rules 2 have a free wait too',
    file: 'consensus/photon/pacemaker.ts',
    from: ' || this.#committee.rules !== 3) return',
    to: ') return',
    tests: ['consensus/photon/late-authors'],
  },
  {
    name: 'whole rounds: the free wait is charged',
    file: 'consensus/photon/pacemaker.ts',
    from: 'awaited.length > 0 && nowMs < this.#freeUntilMs',
    to: 'false',
    tests: ['consensus/photon/late-authors'],
  },
  {
    name: 'whole rounds: a block that passes over a late author has a free wait',
    file: 'consensus/photon/pacemaker.ts',
    from: '(author) => this.#late.isPassedOver(author, round - 1)',
    to: '() => false',
    tests: ['consensus/photon/late-authors'],
  },
  {
    name: 'whole rounds: a late author gets no wait for its try',
    file: 'consensus/photon/pacemaker.ts',
    from: '(author) => this.#late.isPassedOver(author, round - 1)',
    to: '() => true',
    tests: ['consensus/photon/late-authors'],
  },
  {
    name: 'whole rounds: a busy thread waits for opinions for ever',
    file: 'consensus/photon/pacemaker.ts',
    from: 'grace.renewals < MAX_GRACE_RENEWALS',
    to: 'true',
    tests: ['consensus/photon/pacemaker'],
  },
  {
    name: 'whole rounds: a punctual look renews the wait for opinions',
    file: 'consensus/photon/pacemaker.ts',
    from: 'grace.endMs + LATE_LOOK_MS',
    to: 'grace.endMs',
    tests: ['consensus/photon/pacemaker'],
  },
  {
    name: 'whole rounds: a block leaves with the first opinion',
    file: 'node/drive/driver.ts',
    from: "if (input.type === 'opinion') {",
    to: 'if (false) {',
    tests: ['node/drive/driver'],
  },
  // The commit rule
  {
    name: 'rules 3: a skip at R + 1',
    file: RULE,
    from: ' && this.#isUnfavouredByQuorum(first, round)',
    to: '',
    tests: VIEWS,
  },
  {
    name: 'rules 3: a skip without a quorum against',
    file: RULE,
    from: 'committed === NOT_YET && isSkipped &&',
    to: 'committed === NOT_YET &&',
    tests: VIEWS,
  },
  {
    name: 'rules 3: no favouring',
    file: RULE,
    from: 'this.#rules === 3 && this.#isFavouredInHistory(block)',
    to: 'false',
    tests: VIEWS,
  },
  {
    name: 'rules 3: some favour in place of all',
    file: RULE,
    from: 'history.every(',
    to: 'history.some(',
    tests: VIEWS,
  },
  {
    name: 'rules 3: a commit with all links but one',
    file: RULE,
    from: '=== this.#stakes.total;',
    to: '>= this.#stakes.total - 1;',
    tests: VIEWS,
  },
  {
    name: 'rules 3: no commit at R + 1',
    file: RULE,
    from: 'this.#rules === 3 && this.#isLinkedByAll(block)',
    to: 'false',
    tests: UNIT,
  },
  // One commit for a round
  {
    name: 'rules 3: a commit for each leader',
    file: PRISM,
    from: 'this.#committee.rules === 3 ? this.#committee.size : 1',
    to: '1',
    tests: UNIT,
  },
  {
    name: 'rules 3: leaders in the order of their authors',
    file: PRISM,
    from: 'inLinearOrder(history, round);',
    to: 'inLinearOrder(history, round + 1);',
    tests: UNIT,
  },
  {
    name: 'rules 3: a split commit goes on at the slot of its last leader',
    file: PRISM,
    from: 'this.#committee.rules === 3 ? 0 : offset',
    to: 'offset',
    tests: UNIT,
  },
  // Time and opening
  { ...OLD_TIME, tests: UNIT },
  {
    name: 'rules 3: fewer leaders than a quorum give the time',
    file: PRISM,
    from: 'return stake >= committee.quorum;',
    to: 'return stake > 0;',
    tests: UNIT,
  },
  {
    name: "rules 3: the leaders' proposals always wait",
    file: 'consensus/focus/focus.ts',
    from: ' && !opensAll',
    to: '',
    tests: UNIT,
  },
  {
    name: "rules 3: the end of an epoch expires its leaders' proposals",
    file: 'consensus/focus/focus.ts',
    from: 'entry.place < this.#freshFrom',
    to: 'true',
    tests: NETWORK,
  },
  // Early votes
  {
    name: 'rules 3: no early votes',
    file: 'consensus/photon/photon.ts',
    from: 'committee.rules === 3 ? round : undefined',
    to: '',
    tests: UNIT,
  },
  {
    name: 'rules 3: an early vote counts as cast',
    file: 'consensus/wave.ts',
    from: 'votes.push(vote);',
    to: 'votes.push(vote);\n      this.#wasCast(vote.target);',
    tests: UNIT,
  },
  {
    name: 'rules 3: an early vote counts as cast after a restart',
    file: 'consensus/wave.ts',
    from: 'if (vote.target.round < round)',
    to: 'if (vote.target.round <= round)',
    tests: UNIT,
  },
  {
    name: 'rules 3: no wait for early votes',
    file: 'consensus/photon/pacemaker.ts',
    from: 'formingEarly && this.#wasIdle',
    to: 'false',
    tests: UNIT,
  },
  {
    name: 'rules 3: the copy of an archive leaves out early votes',
    file: 'node/archive/log-copy.ts',
    from: 'if (opensAll || round',
    to: 'if (round',
    tests: UNIT,
  },
  {
    name: 'rules 3: the copy of an archive counts votes on deferred blocks',
    file: 'node/archive/log-copy.ts',
    from: 'this.#deferred.has(target) || ',
    to: '',
    tests: UNIT,
  },
  {
    name: "rules 3: the proposer's late vote is not in its track record",
    file: 'member/learning/vote-book.ts',
    from: 'if (followed.decision !== undefined)',
    to: 'if (false)',
    tests: NETWORK,
  },
];
