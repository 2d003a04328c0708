// The state of the network, computed from the messages of the node. Every list in it has a limit.
import { Scores } from './scores.js';
import { Slots } from './slots.js';

const MAX_ROUNDS = 500;
const MAX_PROPOSALS = 1500;
const MAX_FINAL = 200;
const MAX_LEARNED = 200;
const MEDIAN_OVER_MS = 5000;
/** The chain names of development networks begin with this. */
const DEVELOPMENT = 'photon-quasar-devnet-';

/** True if the hex number `set` has the bit of this validator. */
export function has(set, validator) {
  const digit = set.at(-1 - (validator >> 2));
  return digit !== undefined && ((Number.parseInt(digit, 16) >> (validator & 3)) & 1) === 1;
}

const keyOf = (round, author) => `${round}/${author}`;

export class Network {
  constructor(hello) {
    this.hello = hello;
    this.size = hello.validators.length;
    this.names = hello.validators.map(({ name }) => name);
    this.up = hello.validators.map(() => true);
    this.total = hello.validators.reduce((sum, { stake }) => sum + stake, 0);
    /** Stake that may fail or lie without harm. */
    this.faulty = this.total - hello.quorum;
    this.now = 0;
    this.round = 0;
    /** Blocks by round. */
    this.blocks = new Map();
    /** Commits by round and author of their leader. */
    this.leaders = new Map();
    /** Proposals by number, and their numbers by the block that holds them. */
    this.proposals = new Map();
    this.byBlock = new Map();
    /** Numbers of decisions by kind. */
    this.decided = { A: 0, R: 0, C: 0, E: 0 };
    /** Proposals that are decided but not final yet. */
    this.waiting = [];
    /** The last final proposals, newest last. */
    this.final = [];
    this.slots = new Slots(this.size);
    this.scores = new Scores(this.size);
    this.alarms = [];
    this.liars = [];
    this.latest = { here: '' };
    /** States of shared models, oldest first. */
    this.learned = [];
    this.lastBlockMs = Number.NEGATIVE_INFINITY;
  }

  get isDevelopment() {
    return this.hello.chainName.startsWith(DEVELOPMENT);
  }

  get self() {
    return this.hello.self === null ? 'This node' : this.names[this.hello.self];
  }

  /** Stake of the validators that are connected and sign. */
  get here() {
    return this.hello.validators.reduce((sum, { stake }, i) => sum + (this.up[i] ? stake : 0), 0);
  }

  /** The median time until final, in the five seconds up to the last decision. So an idle network keeps its figure. */
  get finalMs() {
    const fromMs = this.final.at(-1)?.certificate.ms - MEDIAN_OVER_MS;
    const recent = this.final.filter(({ certificate }) => certificate.ms >= fromMs);
    const waits = recent.map(({ certificate, ms }) => certificate.ms - ms).sort((a, b) => a - b);
    return waits[waits.length >> 1];
  }

  get hasQuorum() {
    return this.here >= this.hello.quorum;
  }

  /** If all stakes are equal, the page shows numbers of validators in place of stake. */
  get equalStake() {
    const [first] = this.hello.validators;
    return this.hello.validators.every(({ stake }) => stake === first.stake) ? first.stake : null;
  }

  /** A stake in words: "3 of 4", or "67 % of the stake". */
  amount(stake) {
    const unit = this.equalStake;
    return unit === null ? `${Math.ceil((100 * stake) / this.total)} % of the stake` : String(Math.ceil(stake / unit));
  }

  apply(message) {
    this.latest = message;
    this.now = message.ms;
    this.up = this.names.map((_, i) => has(message.here, i));
    this.slots.advance(message.ms - 1, this.hasQuorum);
    for (const [ms, round, author, parents, proposals, older] of message.blocks ?? []) {
      if (!this.blocks.has(round)) this.blocks.set(round, []);
      this.blocks.get(round).push({ ms, round, author, parents, proposals, older });
      this.round = Math.max(this.round, round);
      this.lastBlockMs = ms;
      this.slots.at(ms).made[author] += 1;
    }
    for (const row of message.proposals ?? []) this.#propose(row);
    for (const row of message.votes ?? []) this.#vote(row);
    for (const [ms, index, round, author, blocks] of message.commits ?? []) {
      this.leaders.set(keyOf(round, author), { ms, index, round, author, blocks });
    }
    for (const [decision, count] of Object.entries(message.decided ?? {})) {
      this.decided[decision] += count;
      this.slots.at(message.ms - 1).decisions += count;
    }
    for (const row of message.decisions ?? []) this.#decide(row);
    for (const [ms, index, signers] of message.certificates ?? []) this.#certify({ ms, index, signers });
    for (const [number, reject] of message.labels ?? []) {
      const proposal = this.proposals.get(number);
      if (proposal === undefined) continue;
      proposal.label = reject;
      this.scores.label(proposal);
    }
    this.alarms = [...this.alarms, ...(message.alarms ?? [])].slice(-20);
    this.liars = [...this.liars, ...(message.evidence ?? [])].slice(-20);
    this.learn(message.learned ?? []);
    this.#forget();
  }

  #propose([ms, number, id, round, author, at, summary]) {
    // A proposal may be in blocks of several validators. Votes on any of them count: the first of each voter.
    if (!this.proposals.has(number)) {
      const unknown = { votes: [], decision: null, certificate: null, label: null };
      this.proposals.set(number, { ms, number, id, round, author, summary, ...unknown });
    }
    const key = keyOf(round, author);
    if (!this.byBlock.has(key)) this.byBlock.set(key, []);
    this.byBlock.get(key)[at] = number;
  }

  #vote([ms, voter, carrier, round, author, verdicts, sure]) {
    this.byBlock.get(keyOf(round, author))?.forEach((number, at) => {
      const proposal = this.proposals.get(number);
      if (proposal === undefined || proposal.votes[voter] || verdicts[at] === undefined) return;
      proposal.votes[voter] = { ms, voter, carrier, verdict: verdicts[at], sure: sure[at] };
    });
  }

  #decide([ms, number, index, decision, reason]) {
    const proposal = this.proposals.get(number);
    if (proposal === undefined) return;
    proposal.decision = { ms, index, decision, reason };
    this.waiting.push(proposal);
    this.scores.decide(proposal);
  }

  #certify(certificate) {
    const isFinal = ({ decision }) => decision.index <= certificate.index;
    for (const proposal of this.waiting.filter(isFinal)) {
      proposal.certificate = certificate;
      this.slots.at(certificate.ms).waits.push(certificate.ms - proposal.ms);
      this.final.push(proposal);
    }
    this.waiting = this.waiting.filter((proposal) => !isFinal(proposal)).slice(-MAX_PROPOSALS);
    this.final = this.final.slice(-MAX_FINAL);
  }

  /** `states`: all states that have a role now. */
  learn(states) {
    if (states.length === 0) return;
    const hashes = new Set(states.map(({ hash }) => hash));
    const others = this.learned.filter(({ hash }) => !hashes.has(hash)).map((state) => ({ ...state, role: null }));
    this.learned = [...others, ...states].sort((a, b) => a.round - b.round).slice(-MAX_LEARNED);
  }

  #forget() {
    for (const round of this.blocks.keys()) {
      if (round >= this.round - MAX_ROUNDS) break;
      this.blocks.delete(round);
      for (let author = 0; author < this.size; author++) {
        this.leaders.delete(keyOf(round, author));
        this.byBlock.delete(keyOf(round, author));
      }
    }
    for (const number of this.proposals.keys()) {
      if (this.proposals.size <= MAX_PROPOSALS) break;
      this.proposals.delete(number);
    }
  }
}
