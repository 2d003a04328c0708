/** Operators who report the same labels again and again, while amendments replace the shared models. Each model must have each label once. */
import { toHex } from '../common/bytes.ts';
import { isPqError } from '../common/errors.ts';
import type { LabelledRow } from '../member/learning/private-labels.ts';
import { identifyProposal } from '../protocol/blocks/proposal.ts';
import type { RunningNode } from '../validator/running-node.ts';
import { LEARNED } from './pupils.ts';
import type { StageParts } from './stage.ts';

type Service = RunningNode['service'];

interface Sent {
  readonly id: Uint8Array;
  /** No other record has it, so it tells a model's rows apart. */
  readonly origin: string;
}

export class Reporter {
  readonly #parts: StageParts;
  readonly #sent: Sent[] = [];
  /** The nodes with a call on its way. */
  readonly #busy = new WeakSet<Service>();

  constructor(parts: StageParts) {
    this.#parts = parts;
  }

  /** Submits a record that the models read, and lets a member report most of the decided ones. A few labels are corrections. */
  step(): void {
    const { world, honest, clients, invariants } = this.#parts;
    const random = world.streams.reports;
    const up = honest.filter(({ node }) => node !== null && node.index !== null);
    if (up.length === 0) return;
    const origin = `shop-${this.#sent.length}.example`;
    const bytes = clients.recordOf({ kind: LEARNED.kind, key: origin, data: { origin } });
    this.#sent.push({ id: identifyProposal(world.kernels, bytes).id, origin });
    clients.submit(random.pick(up), bytes);
    const { node, life } = random.pick(up.slice(0, 2));
    const labels = this.#sent
      .filter(({ id }) => invariants.decisionOn(id) !== undefined && random.chance(0.8))
      .map((sent) => ({ ...sent, reject: (sent.id[0]! % 2 === 0) !== random.chance(0.05) }));
    if (!this.#busy.has(node!.service)) life.do(() => void this.#report(node!.service, labels, () => life.ended));
  }

  async #report(
    service: Service,
    labels: readonly (Sent & { reject: boolean })[],
    hasEnded: () => boolean,
  ): Promise<void> {
    const { world, invariants } = this.#parts;
    const before = rowsOf(service);
    const named = labels.map(({ id, reject }) => ({ which: toHex(id), reject }));
    this.#busy.add(service);
    const results = await service.labels
      .reportMany(named, { by: '', publish: false }, false)
      .catch((error: unknown) => {
        if (!isPqError(error)) throw error;
        return [];
      });
    this.#busy.delete(service);
    if (hasEnded()) return;
    const after = rowsOf(service);
    for (const [i, result] of results.entries()) {
      if (isPqError(result)) continue;
      const { origin, reject } = labels[i]!;
      const among = (rows: readonly LabelledRow[] = []): LabelledRow[] =>
        rows.filter(({ source }) => source[0] === origin);
      for (const model of result.models.filter((name) => after.has(name))) {
        const rows = among(after.get(model));
        if (rows.length !== 1 || rows[0]!.reject !== reject) invariants.fail('SIM_LABEL', { model, origin, rows });
      }
      const wasLacking = result.models.some((model) => among(before.get(model)).length === 0);
      if (result.isTaughtAgain !== (result.change === 'SAME' && wasLacking))
        invariants.fail('SIM_LABEL', { origin, wasLacking, change: result.change });
      world.counters.labelsTaughtAgain += Number(result.isTaughtAgain);
    }
  }
}

function rowsOf({ learning }: Service): Map<string, readonly LabelledRow[]> {
  return new Map(learning.models.map((model) => [model.spec.name, learning.learner.rowsOf(model)]));
}
