/**
 * Finds this node's models that have scored no record since its start. Anybody can send unreadable records. So a record counts against a
 * model only if more stake has approved it than liars can have.
 */
import { VERDICT } from '../../agent/opinion.ts';
import { modelsFor } from '../../agent/policy.ts';
import type { Basis } from '../../agent/reasons/grounds.ts';
import { BoundedMap } from '../../common/bounded-map.ts';
import { toHex } from '../../common/bytes.ts';
import type { ConsensusEvent } from '../../consensus/events.ts';
import { BALLOT_CONFIDENCE_BITS, OPINION } from '../../kernels/kernels.ts';
import type { CoreHost } from '../core.ts';
import type { JudgedRecord } from '../drive/judge.ts';
import type { Hindrance } from './member-notes.ts';

const MAX_REMEMBERED = 16_384;
/** The first records after a start may be incomplete by chance. */
const MIN_MISSES = 5;
/** A load balancer sends no records to an unready node, so a miss counts only for this long. Milliseconds. */
const MISS_MS = 15 * 60_000;

/** A record that got no score. `models`: their keys. `kinds`: that of the record, and that of the models. */
type Miss = Readonly<{ models: string; kinds: readonly string[]; policy: string; atMs: number }>;

export class ScoreWatch {
  readonly #core: Pick<CoreHost, 'parts' | 'consensus'>;
  readonly #scoring = new BoundedMap<string, true>(MAX_REMEMBERED);
  readonly #missCounts = new BoundedMap<string, number>(MAX_REMEMBERED);
  readonly #missById = new BoundedMap<string, Miss>(MAX_REMEMBERED);
  /** The newest miss that others have approved, by its models. */
  readonly #confirmed = new Map<string, Miss>();

  constructor(core: Pick<CoreHost, 'parts' | 'consensus'>) {
    this.#core = core;
  }

  voted(records: readonly JudgedRecord[], basis: Basis): void {
    let soundKind: string | undefined;
    for (let i = 0; i < records.length; i++) {
      const { payload, position, verdict, answer, item } = records[i]!;
      if (answer === undefined || item!.kind === soundKind) continue;
      const { kind } = item!;
      const own = modelsFor(basis.policy, kind);
      const models = own.map(({ key }) => key).join();
      if (verdict === VERDICT.APPROVE || !Number.isNaN(basis.pAt(answer))) this.#scoring.set(models, true);
      if (own.length === 0 || this.#scoring.has(models)) soundKind = kind;
      else if (verdict === VERDICT.ABSTAIN) {
        this.#missCounts.set(models, (this.#missCounts.get(models) ?? 0) + 1);
        const atMs = this.#core.parts.clock.now();
        this.#missById.set(toHex(payload.idOf(position)), {
          models,
          kinds: [kind, own[0]!.kind],
          policy: basis.policy.id,
          atMs,
        });
      }
    }
  }

  executed({ decisions, decided: { votes } }: Extract<ConsensusEvent, { type: 'executed' }>): void {
    const { validators, validity } = this.#core.consensus.committee;
    for (let i = 0; i < decisions.length && this.#missById.size > 0; i++) {
      const id = toHex(decisions.at(i).id);
      const miss = this.#missById.get(id);
      if (miss === undefined) continue;
      this.#missById.delete(id);
      // A pooled score can approve records although members abstain, and then nothing must be refused.
      if (decisions.reasonOf(i) === 'POOLED' && decisions.decisionOf(i) === 'APPROVED')
        this.#scoring.set(miss.models, true);
      const approving = validators.filter(
        ({ index }) => votes.ballots[i * votes.validators + index]! >> BALLOT_CONFIDENCE_BITS === OPINION.APPROVE,
      );
      if (approving.reduce((sum, { stake }) => sum + stake, 0) >= validity) this.#confirmed.set(miss.models, miss);
    }
  }

  /** Adds `NO_SCORES` to the kinds of this node's note, unless another hindrance explains the miss. */
  mark(note: Map<string, Hindrance | null>): void {
    const { agent, clock } = this.#core.parts;
    const isOld = ({ policy, atMs }: Miss): boolean =>
      policy !== toHex(agent.modelId()) || clock.now() > atMs + MISS_MS;
    this.#missById.deleteOldestWhile(isOld);
    for (const [models, miss] of this.#confirmed) {
      const isOver = isOld(miss) || this.#scoring.has(models) || miss.kinds.some((kind) => note.get(kind));
      if (isOver) this.#confirmed.delete(models);
      else if (this.#missCounts.get(models)! >= MIN_MISSES) for (const kind of miss.kinds) note.set(kind, 'NO_SCORES');
    }
  }
}
