/** The five phases of one record in plain words, as the node that proposes it sees them. `phases.ts` prints whole blocks, with all details. */
import type { DecisionReport, NodeEvent } from '../../client/events.ts';
import { confidence, duration } from './format.ts';
import { DECISION_STYLES, PHASE_STYLES, type Phase, VERDICT_STYLES } from './phases.ts';
import { harmless, type Terminal } from './terminal.ts';

type EventOf<Type extends NodeEvent['type']> = Extract<NodeEvent, { type: Type }>;

const VERDICTS: Readonly<Record<string, keyof typeof VERDICT_STYLES>> = { A: 'APPROVE', R: 'REJECT', '-': 'ABSTAIN' };
/** Why a record expired. */
export const EXPIRY_REASONS: Readonly<Partial<Record<DecisionReport['reason'], string>>> = {
  SPLIT: 'the models are unsure or disagree',
  TIMEOUT: 'too few models voted in time',
};

export class RecordPhases {
  readonly #terminal: Terminal;
  readonly #names: readonly string[];
  readonly #id: string;
  readonly #ended = Promise.withResolvers<void>();
  /** The record's position in each block that carries it, by the block's digest. */
  readonly #positions = new Map<string, number>();
  #beganMs = 0;
  /** The commit that holds the decision; null before there is one. */
  #commit: number | null = null;
  #isOver = false;

  /** `names`: of the committee, by index. `id`: of the record's proposal, in hex. */
  constructor(terminal: Terminal, names: readonly string[], id: string) {
    this.#terminal = terminal;
    this.#names = names.map(harmless);
    this.#id = id;
  }

  /** Resolves when the last phase is printed. */
  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  handle(event: NodeEvent): void {
    if (this.#isOver) return;
    if (this.#commit !== null) {
      if (event.type === 'horizon' && event.index >= this.#commit) this.#horizon(event);
    } else if (event.type === 'photon') this.#photon(event);
    else if (event.type === 'wave') this.#wave(event);
    else if (event.type === 'prism') this.#prism(event);
  }

  #photon({ block, proposals, atMs }: EventOf<'photon'>): void {
    const position = proposals.indexOf(this.#id);
    if (position === -1) return;
    if (this.#positions.size === 0) this.#beganMs = atMs;
    this.#positions.set(block.digest, position);
    this.#say('PHOTON', atMs, `${this.#names[block.author]} sends it to the others in a signed block`);
  }

  #wave({ target, voter, verdicts, sure, atMs }: EventOf<'wave'>): void {
    const position = this.#positions.get(target.digest) ?? -1;
    const verdict = VERDICTS[verdicts[position] ?? ''];
    if (verdict === undefined) return;
    const how =
      verdict === 'ABSTAIN' || sure.length === 0 ? '' : `, ${confidence(Math.round(10_000 * sure[position]!))} sure`;
    this.#say(
      'WAVE',
      atMs,
      `${this.#names[voter]} votes ${this.#terminal.paint(VERDICT_STYLES[verdict], verdict)}${how}`,
    );
  }

  #prism({ decisions, index, atMs }: EventOf<'prism'>): void {
    const decided = decisions.find(({ id }) => id === this.#id);
    if (decided === undefined) return;
    this.#commit = index;
    const { decision, reason } = decided;
    const detail =
      decision === 'EXPIRED'
        ? (EXPIRY_REASONS[reason] ?? reason.toLowerCase())
        : `confidence ${confidence(decided.confidence)}`;
    const word = this.#terminal.paint(DECISION_STYLES[decision], decision);
    this.#say('FOCUS', atMs, `the votes are counted: ${word}, ${detail}`);
    this.#say('PRISM', atMs, `all nodes put it in the same order, in commit ${index}`);
  }

  #horizon({ signers, atMs }: EventOf<'horizon'>): void {
    this.#say(
      'HORIZON',
      atMs,
      `a certificate with ${signers.length} of ${this.#names.length} signatures makes it final`,
    );
    this.#isOver = true;
    this.#ended.resolve();
  }

  #say(phase: Phase, atMs: number, text: string): void {
    const ms = Math.max(0, Math.round(atMs - this.#beganMs));
    const time = this.#terminal.paint('grey', (ms < 1000 ? `${ms} ms` : duration(ms)).padStart(7));
    this.#terminal.line(`  ${time}  ${this.#terminal.paint(PHASE_STYLES[phase], phase.padEnd(7))}  ${text}`);
  }
}
