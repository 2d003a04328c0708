/**
 * The columns of `pq propose --reasons`: why a validator did not approve a row.
 *
 * `pq propose --reasons` asks a node that rejected the row, or else one that abstained. It skips rows with a ruling.
 */

import { setTimeout as delay } from 'node:timers/promises';
import { EXPLANATION_MS } from '../../agent/reasons/explanation.ts';
import { MAX_SENTENCE_LENGTH } from '../../agent/reasons/reason-card.ts';
import { REASON_COLUMNS, type ReasonCells } from '../../bulk/propose/output.ts';
import type { HttpNode } from '../../client/http/http-node.ts';
import { isPqError, type PqError } from '../../common/errors.ts';
import { shorten } from '../../common/format.ts';
import { adverseFields, type JsonReasons, valueText } from '../ui/reasons.ts';

const PLACES = [1, 2, 3] as const;

/** Rows that are explained at once. A node takes four such calls, and reviewers need some too. */
const AT_ONCE = 2;
/** How often a busy node is asked again, and the pause before that in milliseconds. */
const [MAX_REPEATS, PAUSE_MS] = [20, 250];
/** Decisions in which the votes were against the record, or split. */
const JUDGED = ['REJECTED', 'EXPIRED'];

const RULED = { reasonsNote: 'A review has ruled on this row, and not the models: see pq review show.' };

interface Decided extends ReasonCells {
  readonly id?: string;
  readonly decision?: string;
  readonly accepted?: string;
  readonly ruling?: string;
}

export class RowReasons {
  readonly #nodes: readonly HttpNode[];
  readonly #signal: AbortSignal;
  /** Nodes that could not be reached. They are not asked again while another one answers. */
  readonly #gone = new Set<HttpNode>();
  /** The number of rows whose reasons no node gave, and the last cause. */
  failed: { readonly rows: number; readonly error: PqError } | undefined;

  /** Without nodes, it only keeps the reasons of an earlier run. */
  constructor(nodes: readonly HttpNode[], signal: AbortSignal) {
    this.#nodes = nodes;
    this.#signal = signal;
  }

  /** Throws `CLIENT_DENIED` before any row is sent, if the token may not ask for reasons. */
  async requireRole(): Promise<void> {
    const asked = await Promise.allSettled(this.#nodes.map((node) => node.call('Explain', { id: '00'.repeat(32) }, 0)));
    const denied = asked.find((each) => each.status === 'rejected' && isPqError(each.reason, 'CLIENT_DENIED'));
    if (denied?.status === 'rejected') throw denied.reason;
  }

  /** The rows with their reasons. `earlier`: each row in the output of an earlier run, whose reasons stay. Never rejects. */
  async add<Row extends Decided>(rows: readonly Row[], earlier: readonly (Decided | undefined)[]): Promise<Row[]> {
    const all = [...rows];
    const open = rows
      .entries()
      .filter(([, { decision = '', accepted }]) => JUDGED.includes(decision) && accepted !== 'true');
    const work = async (): Promise<void> => {
      for (let next = open.next(); next.done !== true; next = open.next()) {
        const [place, row] = next.value;
        const before = earlier[place];
        const kept = before?.id === row.id && before?.reason1 ? before : undefined;
        const cells: ReasonCells = row.ruling ? RULED : (kept ?? (await this.#ask(row.id!)));
        all[place] = { ...row, ...Object.fromEntries(REASON_COLUMNS.map((name) => [name, cells[name]])) };
      }
    };
    await Promise.all(Array.from({ length: AT_ONCE }, work));
    return all;
  }

  /** A validator that approved has no reasons for the rejection, so the next one is asked. One that rejected comes before one that abstained. */
  async #ask(id: string): Promise<ReasonCells> {
    let best: JsonReasons | undefined;
    let note = '';
    const failures: PqError[] = [];
    const reachable = this.#nodes.filter((node) => !this.#gone.has(node));
    for (const node of reachable.length > 0 ? reachable : this.#nodes) {
      const reasons = await this.#explain(node, id).catch((error: PqError) => {
        if (isPqError(error, 'API_UNREACHABLE')) this.#gone.add(node);
        failures.push(error);
      });
      if (reasons === undefined) continue;
      if (reasons.changed || reasons.unrecorded || (!reasons.policy && !reasons.vote))
        note ||= 'The validator that was asked has no reasons of a vote on this row.';
      else if (reasons.verdict === 'APPROVE') note = 'The validator that was asked did not vote against this row.';
      else if (reasons.verdict === 'REJECT') return cellsOf(reasons);
      else best ??= reasons;
    }
    if (best !== undefined) return cellsOf(best);
    const [failure] = failures;
    if (failure?.code === 'RECORD_GONE') return { reasonsNote: 'The record is deleted, and its reasons with it.' };
    if (failure === undefined || note !== '') return { reasonsNote: note };
    if (!this.#signal.aborted) this.failed = { rows: (this.failed?.rows ?? 0) + 1, error: failure };
    return { reasonsNote: `No validator gave reasons (${failure.code}). Run the command again.` };
  }

  async #explain(node: HttpNode, id: string): Promise<JsonReasons> {
    for (let repeats = 0; ; repeats++) {
      try {
        return await node.call<JsonReasons>('Explain', { id }, EXPLANATION_MS, this.#signal);
      } catch (error) {
        if (repeats === MAX_REPEATS || !isPqError(error, 'NODE_BUSY')) throw error;
        await delay(PAUSE_MS);
      }
    }
  }
}

/** A rule or module that rejected comes first, then a rule that asked for a review. Fields follow, unless the models alone would have approved. */
function cellsOf(reasons: JsonReasons): ReasonCells {
  const { modules = [], p = 0, approveBelow = 0, contributions = [], notes = [], forests } = reasons;
  const wouldApprove = forests?.isLeading ? forests.rarity < forests.approveBelow : p < approveBelow;
  const rules = ['REJECT', 'ABSTAIN'].flatMap((wanted) =>
    modules.filter(({ verdict, weight = 0, rule, isCheck }) => verdict === wanted && (weight > 0 || rule || isCheck)),
  );
  const all = [
    ...rules.map(({ name, reason, isCheck }) => ({
      text: reason ?? `${isCheck ? 'check' : 'rule'} ${name}`,
      code: '',
    })),
    ...(wouldApprove ? [] : adverseFields(reasons)).map((each) => ({
      text: each.text ?? `${each.field} is ${valueText(each)}`,
      code: each.code ?? '',
    })),
  ];
  const cells = PLACES.flatMap((place) => [
    [`reason${place}`, shorten(all[place - 1]?.text ?? '', MAX_SENTENCE_LENGTH)],
    [`code${place}`, all[place - 1]?.code ?? ''],
  ]);
  const note =
    all.length > 0
      ? ''
      : [...(contributions.length > 0 ? ['No field speaks for rejection.'] : []), ...notes].join(' ') ||
        'No field speaks for rejection.';
  return { ...Object.fromEntries(cells), reasonsNote: shorten(note, MAX_SENTENCE_LENGTH) };
}
