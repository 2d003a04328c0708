// How sure each validator's models are, and how often they are right.

/** With fewer verdicts, a percentage says little. */
export const ENOUGH = 20;
const BINS = 10;

/** Counts how often verdicts were right, compared with the decision of the network or with a label that was published later. */
class Tally {
  count = 0;
  sure = 0;
  right = 0;
  bins = Array.from({ length: BINS }, () => ({ count: 0, sure: 0, right: 0 }));

  add({ sure }, isRight) {
    const bin = this.bins[Math.min(BINS - 1, Math.floor(sure * BINS))];
    for (const sums of [this, bin]) {
      sums.count += 1;
      sums.sure += sure;
      sums.right += isRight ? 1 : 0;
    }
  }
}

export class Scores {
  constructor(validators) {
    this.byDecision = Array.from({ length: validators }, () => new Tally());
    this.byLabel = Array.from({ length: validators }, () => new Tally());
    this.unsure = new Array(validators).fill(0);
    this.judged = 0;
    this.unanimous = 0;
    /** True if the reader's scope hides how sure the votes are. */
    this.areHidden = false;
  }

  /** True when there are enough labels. Until then, verdicts are compared with the decisions of the network. */
  get hasLabels() {
    return this.byLabel.some(({ count }) => count >= ENOUGH);
  }

  get tallies() {
    return this.hasLabels ? this.byLabel : this.byDecision;
  }

  decide({ votes, decision }) {
    const cast = votes.filter(Boolean);
    if (cast.length === 0) return;
    this.judged += 1;
    this.areHidden = cast[0].sure === undefined;
    if (cast.every(({ verdict }) => verdict === cast[0].verdict && verdict !== '-')) this.unanimous += 1;
    for (const { voter, verdict } of cast) if (verdict === '-') this.unsure[voter] += 1;
    // Without a decision, nobody knows which verdicts were right.
    if (decision.decision !== 'E') add(this.byDecision, cast, decision.decision === 'R');
  }

  label({ votes, label }) {
    add(this.byLabel, votes.filter(Boolean), label);
  }
}

function add(tallies, votes, reject) {
  for (const vote of votes) {
    if (vote.verdict !== '-' && vote.sure !== undefined)
      tallies[vote.voter].add(vote, (vote.verdict === 'R') === reject);
  }
}
