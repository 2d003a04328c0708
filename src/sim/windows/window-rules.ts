/** Checks the windows of honest validators against a naive count over their archives. */
import type { JsonRecord } from '../../app/record-format.ts';
import { isPqError } from '../../common/errors.ts';
import type { NodeService } from '../../service/service.ts';
import type { Invariants } from '../rules/invariants.ts';
import type { SimValidator } from '../validator.ts';
import type { SimWorld } from '../world.ts';
import { CARDS, LOANS } from './files.ts';
import { NaiveCount, type WindowFile } from './naive-count.ts';

export const [CUSTOMERS, TERMINALS] = [5, 4];
const MINUTE_MS = 60_000;
/** The times for which values are asked, in minutes from now. At each of them, the windows have other records. */
const ASKED_MINUTES = [0, -25, 30, 60];

export class WindowRules {
  /** The cards that anybody has sent, by `nameOfRecord`. */
  readonly sent = new Map<string, JsonRecord>();
  /** By member and record: the member's last label, if its node has said that it is published. */
  readonly confirmed = new Map<string, Map<string, boolean>>();
  readonly #world: SimWorld;
  readonly #invariants: Invariants;

  constructor(world: SimWorld, invariants: Invariants) {
    this.#world = world;
    this.#invariants = invariants;
  }

  /** Call it at any time. A value may be unknown, and may count cards that are not decided yet. Every other value must be right. */
  checkKnown(validator: SimValidator, member: string): void {
    const service = validator.node?.service;
    const count = service && countOf(service);
    if (count === undefined) return;
    const open = [...this.sent].flatMap(([name, { data }]) => (count.records.has(name) ? [] : [data]));
    try {
      this.#compare(validator, member, count, CARDS, (value, asked, name) => {
        const { by, value: measure } = CARDS.windows[name]!;
        const isOpen = open.some((data) => by.every((field) => data[field] === asked[field]));
        return value === 'unknown' || (isOpen && !measure.startsWith('report'));
      });
    } catch (error) {
      const isRefusal = isPqError(error, 'WINDOWS_DAMAGED') || isPqError(error, 'WINDOWS_UNKNOWN');
      if (!validator.hasDamagedWindows || !isRefusal) throw error;
    }
  }

  /** Call it when the network has been quiet for a minute. No record is deleted, so no value may be unknown. */
  checkAll(validator: SimValidator, member: string): void {
    const count = countOf(validator.node!.service)!;
    for (const file of [CARDS, LOANS]) this.#compare(validator, member, count, file, () => false);
    for (const [publisher, labels] of this.confirmed) {
      for (const [record, reject] of labels) {
        if (count.labelled.get(record)?.labels.get(publisher)?.reject === reject) continue;
        this.#invariants.fail('SIM_LABEL_LOST', { validator: validator.index, publisher, record, reject });
      }
    }
  }

  #compare(
    { index: validator, node }: SimValidator,
    member: string,
    count: NaiveCount,
    file: WindowFile,
    isExcused: (value: unknown, asked: JsonRecord['data'], name: string) => boolean,
  ): void {
    const { clock, counters } = this.#world;
    const questions: JsonRecord['data'][] =
      file === CARDS
        ? Array.from({ length: CUSTOMERS }, (_, i) => ({ customer: `c${i}`, terminal: `t${i % TERMINALS}` }))
        : ['good', 'bad', 'ignored'].map((truth) => ({ truth }));
    for (const asked of [...questions, {}]) {
      for (const minutes of ASKED_MINUTES) {
        const timeMs = Math.floor(clock.nowMs) + minutes * MINUTE_MS;
        const { set, values } = node!.service.windows.show(file.kind, asked, timeMs);
        for (const [i, { name }] of set.windows.entries()) {
          const value = values[i];
          if (isExcused(value, asked, name)) continue;
          const expected = count.valueOf(file, name, asked, timeMs, member);
          if (expected) counters.windowValues += 1;
          const window = `${file.kind} ${name}`;
          if (value !== expected)
            this.#invariants.fail('SIM_WINDOW', { validator, window, asked, minutes, value, expected });
        }
      }
    }
  }
}

/** Undefined while the archive lacks something. */
function countOf({ archive }: NodeService): NaiveCount | undefined {
  try {
    return new NaiveCount(archive.after({ commit: 0, position: 0 }, archive.finalCommit));
  } catch (error) {
    if (isPqError(error, 'NODE_STARTING') || isPqError(error, 'ARCHIVE_DAMAGED')) return undefined;
    throw error;
  }
}
