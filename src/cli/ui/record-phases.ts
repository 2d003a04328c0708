/** Prints records as one node sees them: in five phases, or in one line. A record is printed when it is final, so no other line comes in between. */
import { RECEIPT, receiptName } from '../../app/application.ts';
import { SAMPLE_LABELS_KIND } from '../../app/labels-format.ts';
import { type DecisionReport, LEARNING_SUMMARY, type NodeEvent } from '../../client/events.ts';
import { BoundedMap } from '../../common/bounded-map.ts';
import { bytes, confidence, duration, harmless, plural } from '../../common/format.ts';
import { CONFIDENCE_MAX } from '../../protocol/constants.ts';
import { DECISION_STYLES, PHASE_STYLES, type Phase, printNews, VERDICT_STYLES } from './phases.ts';
import type { Terminal } from './terminal.ts';

type EventOf<Type extends NodeEvent['type']> = Extract<NodeEvent, { type: Type }>;

/** The topics that {@link RecordPhases} needs. It also prints alarms, evidence and changes of the quorum, if it gets them. */
export const PHASE_TOPICS = ['dag', 'opinion', 'wave', 'prism', 'horizon', 'peer', 'epoch'] as const;
/** Records, blocks and commits that are followed at the same time. A new one replaces the oldest. */
const MAX_FOLLOWED = 4096;
/** Records that are printed for one commit. The others are counted. */
const MAX_PRINTED = 100;
const VERDICTS: Readonly<Record<string, keyof typeof VERDICT_STYLES>> = { A: 'APPROVE', R: 'REJECT', '-': 'ABSTAIN' };
/** Why a record expired. */
export const EXPIRY_REASONS: Readonly<Partial<Record<DecisionReport['reason'], string>>> = {
  SPLIT: 'the models are unsure or disagree',
  TIMEOUT: 'too few models voted in time',
};
const LEGEND =
  'A percentage says how sure the models are of their answer.\n' +
  'Further decisions get one line each. --verbose prints their phases too.\n';

export interface Telling {
  /** Prints the phases of further records, with details, at least so many milliseconds apart. Absent: only those of the first record. */
  readonly verboseGapMs?: number | undefined;
  /** The demo introduces the first record itself, and counts the others in a progress bar. */
  readonly isDemo?: boolean;
}

interface Step {
  readonly phase: Phase;
  readonly atMs: number;
  readonly text: string;
  readonly detail?: string;
}

interface Story {
  readonly summary: string;
  /** Absent if its phases are not followed. Events have the votes only on the first records of a block. */
  readonly steps?: Step[];
}

/** True for a proposal by which the nodes learn. The lines of the phase LEARN tell its result. */
export function isLearning(summary: string): boolean {
  return summary.startsWith(LEARNING_SUMMARY) || summary.startsWith(`${SAMPLE_LABELS_KIND} `);
}

export class RecordPhases {
  readonly #terminal: Terminal;
  readonly #telling: Telling;
  readonly #firstTold = Promise.withResolvers<void>();
  /** The undecided records, by id. */
  readonly #open = new BoundedMap<string, Story>(MAX_FOLLOWED);
  /** The first records of each block, by its digest. */
  readonly #blocks = new BoundedMap<string, EventOf<'dag'>['described']>(MAX_FOLLOWED);
  readonly #uncertified: { readonly commit: EventOf<'prism'>; readonly records: (Story & DecisionReport)[] }[] = [];
  #names: readonly string[];
  /** The time at which phases were last printed. */
  #toldMs: number | undefined;

  /** `names`: of the committee, by index. */
  constructor(terminal: Terminal, names: readonly string[], telling: Telling) {
    this.#terminal = terminal;
    this.#names = names;
    this.#telling = telling;
  }

  /** Resolves when the phases of the first record are printed. */
  get firstTold(): Promise<void> {
    return this.#firstTold.promise;
  }

  handle(event: NodeEvent): void {
    if (event.type === 'epoch') this.#names = event.validators.map(({ name }) => name);
    if (event.type === 'dag') this.#photon(event);
    else if (event.type === 'opinion') this.#describe(event.proposals);
    else if (event.type === 'wave') this.#wave(event);
    else if (event.type === 'prism') this.#prism(event);
    else if (event.type === 'horizon') this.#horizon(event);
    else printNews(this.#terminal, event, this.#nameOf);
  }

  readonly #nameOf = (validator: number): string => harmless(this.#names[validator] ?? `validator ${validator + 1}`);

  #isDue(nowMs: number): boolean {
    const { verboseGapMs = Number.POSITIVE_INFINITY } = this.#telling;
    return this.#toldMs === undefined || Math.abs(nowMs - this.#toldMs) >= verboseGapMs;
  }

  #describe(records: EventOf<'dag'>['described']): void {
    for (const { id, summary } of records) if (!this.#open.has(id)) this.#open.set(id, { summary });
  }

  #photon({ block, described, proposals, parents, atMs }: EventOf<'dag'>): void {
    if (proposals === 0 || !this.#isDue(atMs)) return this.#describe(described);
    this.#blocks.set(block.digest, described);
    const text = `${this.#nameOf(block.author)} sends it to the others in a signed block`;
    const detail = `round ${block.round}, ${plural(proposals, 'proposal')}, links to ${plural(parents, 'earlier block')}`;
    for (const { id, summary } of described) {
      // Several validators may propose the same record.
      const steps = this.#open.get(id)?.steps ?? [{ phase: 'PHOTON', atMs, text, detail }];
      this.#open.set(id, { summary, steps });
    }
  }

  #wave({ target, voter, verdicts, sure, atMs }: EventOf<'wave'>): void {
    for (const [position, { id }] of this.#blocks.get(target.digest)?.entries() ?? []) {
      const verdict = VERDICTS[verdicts[position] ?? ''];
      if (verdict === undefined) continue;
      const how = verdict === 'ABSTAIN' || sure.length === 0 ? '' : `, ${shareText(sure[position]!)} sure`;
      const text = `${this.#nameOf(voter)} votes ${this.#terminal.paint(VERDICT_STYLES[verdict], verdict)}${how}`;
      this.#open.get(id)?.steps?.push({ phase: 'WAVE', atMs, text });
    }
  }

  #prism(commit: EventOf<'prism'>): void {
    const records = commit.decisions.flatMap((decided) => {
      const story = this.#open.get(decided.id) ?? { summary: `proposal ${decided.id.slice(0, 8)}` };
      this.#open.delete(decided.id);
      return isLearning(story.summary) ? [] : { ...decided, ...story };
    });
    if (records.length > 0) this.#uncertified.push({ commit, records });
    if (this.#uncertified.length > MAX_FOLLOWED) this.#uncertified.shift();
  }

  #horizon(certificate: EventOf<'horizon'>): void {
    const count = this.#uncertified.findLastIndex(({ commit }) => commit.index <= certificate.index) + 1;
    const isListed = this.#telling.isDemo !== true;
    for (const { commit, records } of this.#uncertified.splice(0, count)) {
      for (const record of records.slice(0, MAX_PRINTED)) {
        if (record.steps !== undefined && this.#isDue(certificate.atMs))
          this.#printPhases(record.summary, [...record.steps, ...this.#lastSteps(record, commit, certificate)]);
        else if (isListed) this.#printLine(record);
      }
      if (isListed && records.length > MAX_PRINTED) this.#terminal.line(`… and ${records.length - MAX_PRINTED} more`);
    }
  }

  #lastSteps(decided: DecisionReport, commit: EventOf<'prism'>, certificate: EventOf<'horizon'>): Step[] {
    const { decision, recordConfidence } = decided;
    const word = this.#terminal.paint(DECISION_STYLES[decision], decision);
    const sure = recordConfidence === undefined ? '' : `, confidence ${shareText(recordConfidence)}`;
    return [
      { phase: 'FOCUS', atMs: commit.atMs, text: `the votes are counted: ${word}${sure}${noteOn(decided)}` },
      {
        phase: 'PRISM',
        atMs: commit.atMs,
        text: `all nodes put it in the same order, in commit ${commit.index}`,
        detail: `${plural(commit.blocks, 'block')}, led by ${this.#nameOf(commit.leader.author)}`,
      },
      {
        phase: 'HORIZON',
        atMs: certificate.atMs,
        text: `a certificate with ${certificate.signers.length} of ${this.#names.length} signatures makes it final`,
        detail: `${bytes(certificate.bytes)}, signed by ${certificate.signers.map(this.#nameOf).join(' ')}`,
      },
    ];
  }

  #printPhases(summary: string, steps: readonly Step[]): void {
    const terminal = this.#terminal;
    const { isDemo = false, verboseGapMs } = this.#telling;
    const isVerbose = verboseGapMs !== undefined;
    if (!isDemo || this.#toldMs !== undefined) terminal.line(`\nThe five phases of ${titleOf(summary)}:`);
    for (const { phase, atMs, text, detail } of steps) {
      const ms = Math.max(0, Math.round(atMs - steps[0]!.atMs));
      const time = terminal.paint('grey', (ms < 1000 ? `${ms} ms` : duration(ms)).padStart(7));
      const more = isVerbose && detail !== undefined ? terminal.paint('grey', ` (${detail})`) : '';
      terminal.line(`  ${time}  ${terminal.paint(PHASE_STYLES[phase], phase.padEnd(7))}  ${text}${more}`);
    }
    if (!isDemo && !isVerbose) terminal.line(`\n${LEGEND}`);
    this.#toldMs = steps.at(-1)!.atMs;
    this.#firstTold.resolve();
  }

  #printLine(record: Story & DecisionReport): void {
    const { decision, recordConfidence, summary } = record;
    const word = this.#terminal.paint(DECISION_STYLES[decision], decision.padEnd(8));
    const sure = recordConfidence === undefined ? '–' : shareText(recordConfidence);
    this.#terminal.line(`${word}  ${sure.padStart(6)}  ${titleOf(summary)}${noteOn(record)}`);
  }
}

/** A payment is named without the hash of its receiver, which tells a reader nothing. */
function titleOf(summary: string): string {
  return harmless(summary.replace(/^transfer (\d+) → \w+ from /, 'a payment of $1 for '));
}

function shareText(share: number): string {
  return confidence(Math.round(CONFIDENCE_MAX * share));
}

/** Says after a comma why a decision is unusual. It is empty for others. */
function noteOn({ decision, reason, receipt }: DecisionReport): string {
  if (decision === 'APPROVED' && receipt !== RECEIPT.OK) return `, not carried out: ${receiptName(receipt)}`;
  const others = {
    CLAIMED: 'another proposal was first',
    EPOCH: 'the committee changed',
    MALFORMED: 'it cannot be read',
    POOLED: 'by the pooled score of all votes',
  };
  return reason === 'QUORUM' ? '' : `, ${{ ...EXPIRY_REASONS, ...others }[reason]}`;
}
