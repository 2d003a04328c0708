/**
 * This folder holds a validator's part in the exchange of forests: its labelled records, the thread that trains, the requests to peers, and
 * the stored files. Nothing here is agreed, and a failure here never costs a vote. Only a validator with the setting `forests` loads it.
 */

import type { Agent } from '../../agent/agent.ts';
import { type Values, valuesOf } from '../../agent/forest/columns.ts';
import type { ForestStatus } from '../../client/messages.ts';
import type { Consensus } from '../../consensus/consensus.ts';
import type { Alarm, Log } from '../../node/log.ts';
import type { Problem } from '../../node/problem.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import type { DecisionRules } from '../../protocol/types.ts';
import { errorText } from '../../records/budget.ts';
import { learnableData } from '../../records/learnable.ts';
import type { ProposalData } from '../../records/proposals.ts';
import { addedNamesOf } from '../../records/windows/window-set.ts';
import type { ArchiveDisk } from '../../store/archive-disk.ts';
import type { Store } from '../../store/store.ts';
import type { TrainingItem } from '../learning/private-labels.ts';
import { type ReportedRow, Reports } from '../learning/reports.ts';
import type { Builders } from './builders.ts';
import { Exchange, type ExchangeParts } from './exchange.ts';
import { KindForests, type Members } from './kind-forests.ts';
import { deletedProblem } from './problems.ts';
import { DEFAULT_FOREST_SETTING, type ForestSettings } from './setting.ts';
import { readKind, writeKind } from './stored.ts';

/** Time between two looks at all that may be due, and between two writes of references and counts. Milliseconds. */
const [LOOK_MS, STORE_MS] = [250, 60_000];

const SILENCING = ['FOREST_NO_LABELS', 'FOREST_REFUSED', 'FOREST_FAILED'];

/** The parts of the node that forests use. */
export interface ForestHost extends Omit<ExchangeParts, 'memberOf'> {
  readonly log: Log;
  readonly store: Pick<Store, 'getMeta' | 'setMeta'>;
  readonly consensus: Pick<Consensus, 'committee' | 'self' | 'authorsOf'>;
  /** True if this member has spent privacy budgets on its records. */
  readonly withholds: () => boolean;
  /** The decision rules of the genesis document. */
  readonly decide?: DecisionRules | undefined;
  readonly plainKinds?: ReadonlySet<string> | undefined;
  readonly onAlarm: (problem: Alarm) => void;
}

export interface ForestParts extends ForestHost {
  readonly settings: ForestSettings;
  readonly agent: Pick<Agent, 'usePanel' | 'policy'> & Partial<Pick<Agent, 'readers'>>;
  readonly disk: ArchiveDisk;
  readonly builders: Builders;
}

/** A reported label with the values of its record. They are kept because the record itself may be deleted later. */
interface ForestReport extends ReportedRow {
  readonly kind: string;
  readonly values: Values;
}

export class Forests {
  readonly #parts: ForestParts;
  readonly #kinds = new Map<string, KindForests>();
  readonly #reports: Reports<ForestReport>;
  readonly #exchange: Exchange;
  #committee: Committee | undefined;
  /** The problems that the operator was told of, and that still last. */
  #told = new Set<string>();
  /** For each kind, the number of labels whose records were deleted. */
  readonly #deleted = new Map<string, number>();
  /** The number of tables that are being read. */
  #readers = 0;
  #storeMs = 0;
  #storeFailure: string | undefined;
  #syncing: Promise<void> = Promise.resolve();
  #cancel: (() => void) | undefined;

  /** Gives the agent the stored forests at once. */
  constructor(parts: ForestParts) {
    const { settings, disk, store, consensus } = parts;
    this.#parts = parts;
    this.#reports = new Reports(store, 'forest-reports');
    for (const [kind, given] of Object.entries(settings)) {
      const onChanged = (): void => {
        this.#storeMs = 0;
      };
      const own = {
        ...parts,
        kind,
        isPooled: parts.decide?.[kind] === 'pooled',
        windows: () => this.#windowsOf(kind),
        onChanged,
      };
      this.#kinds.set(kind, new KindForests(own, { ...DEFAULT_FOREST_SETTING, ...given }, readKind(disk, kind)));
    }
    const memberOf: ExchangeParts['memberOf'] = (peer) =>
      consensus.committee.validators[consensus.authorsOf([peer])[0] ?? -1]?.name;
    this.#exchange = new Exchange({ ...parts, memberOf }, this.#kinds);
  }

  get kinds(): string[] {
    return [...this.#kinds.keys()];
  }

  /** Call it when the node has recovered its state. */
  start(): void {
    for (const { id, kind, reject, values } of this.#reports.all()) this.#kinds.get(kind)?.add({ id, reject, values });
    this.#look();
  }

  /** Takes a labelled record of a table or a program, until the node stops. Returns false if its kind has no forests, or lacks its mask. */
  teach(item: TrainingItem): boolean {
    const forests = this.#kinds.get(item.kind);
    const data = this.#learnable(item);
    if (forests === undefined || data === undefined) return false;
    forests.teach(data, item.reject);
    return true;
  }

  #learnable(item: Pick<ProposalData, 'kind' | 'data'>): ProposalData['data'] | undefined {
    return learnableData(item, this.#parts.agent.readers?.policy, this.#parts.plainKinds);
  }

  /** Nothing is trained or measured until `read` has ended, because the top of a table is no sample of it. */
  async whileReading<Result>(read: () => Promise<Result>): Promise<Result> {
    this.#readers++;
    try {
      return await read();
    } finally {
      this.#readers--;
    }
  }

  /**
   * Takes the label of a decided record, or corrects it. It is durable after the store's next sync. `item` has the windows of the vote, and
   * is undefined once the record is deleted. `statedKind` may still be known then.
   */
  report(id: string, reject: boolean, item: ProposalData | undefined, statedKind = ''): void {
    const known = this.#reports.get(id);
    const kind = known?.kind ?? item?.kind ?? statedKind;
    const forests = this.#kinds.get(kind);
    if (forests === undefined || known?.reject === reject) return;
    if (known === undefined && item === undefined) {
      this.#deleted.set(kind, (this.#deleted.get(kind) ?? 0) + 1);
      return;
    }
    const missing = this.#windowsOf(kind).flatMap((name) => (item?.data[name] === undefined ? [[name, null]] : []));
    const values = known?.values ?? {
      ...Object.fromEntries(missing),
      ...valuesOf(this.#learnable(item!) ?? item!.data, forests.leftOut),
    };
    this.#reports.add({ id, kind, reject, values, atMs: this.#parts.clock.systemMs() });
    forests.add({ id, reject, values });
  }

  /** Takes new settings while the node runs. Returns false if they name other kinds: that part needs a restart. */
  configure(settings: ForestSettings): boolean {
    for (const [kind, given] of Object.entries(settings))
      this.#kinds.get(kind)?.configure({ ...DEFAULT_FOREST_SETTING, ...given });
    return Object.keys(settings).sort().join() === this.kinds.sort().join();
  }

  status(): ForestStatus[] {
    return [...this.#kinds.values()].flatMap((forests) => forests.status());
  }

  /** The problems that keep a forest from judging. The others are only logged. */
  problems(): Problem[] {
    return this.#problems().flatMap(({ code, message }) =>
      SILENCING.includes(code) ? { code, level: 'error', about: 'forests', message } : [],
    );
  }

  #problems(): Alarm[] {
    const problems = [...this.#kinds.values()]
      .flatMap((forests) => forests.problems())
      .filter((problem) => !this.#isAboutHiddenField(problem));
    for (const [kind, reports] of this.#deleted) problems.push(deletedProblem(kind, reports));
    if (this.#storeFailure === undefined) return problems;
    const message = `This validator goes on voting, but it must train and fetch its forests again after a restart. ${this.#storeFailure}`;
    return [...problems, { code: 'FOREST_NOT_KEPT', message, data: { kind: '' } }];
  }

  /** `ignore` may name a field that the mask has removed already. */
  #isAboutHiddenField({ code, data }: Alarm): boolean {
    if (code !== 'FOREST_UNKNOWN_FIELD') return false;
    return (
      this.#parts.agent.readers?.policy.schemas.get(String(data.kind))?.plain?.fields.has(String(data.field)) === true
    );
  }

  async close(): Promise<void> {
    const { disk, builders } = this.#parts;
    for (const forests of this.#kinds.values()) forests.close();
    if (this.#cancel !== undefined) this.#store();
    this.#cancel?.();
    await Promise.all([this.#syncing, builders.close()]);
    disk.close();
  }

  #windowsOf(kind: string): string[] {
    return addedNamesOf(this.#parts.agent.policy.windows?.find((each) => each.kind === kind));
  }

  #look(): void {
    const { clock, consensus } = this.#parts;
    this.#cancel = clock.after(LOOK_MS, () => this.#look());
    if (consensus.committee !== this.#committee) {
      this.#committee = consensus.committee;
      for (const forests of this.#kinds.values()) forests.setMembers(membersOf(consensus.committee, consensus.self));
    }
    if (this.#readers === 0) for (const forests of this.#kinds.values()) forests.run();
    this.#exchange.run();
    this.#tell();
    if (clock.now() >= this.#storeMs) this.#store();
  }

  #tell(): void {
    const before = this.#told;
    this.#told = new Set();
    for (const problem of this.#problems()) {
      const name = JSON.stringify([problem.code, problem.data]);
      this.#told.add(name);
      if (before.has(name)) continue;
      if (problem.code === 'FOREST_GUARD') {
        this.#storeMs = 0;
        this.#parts.onAlarm(problem);
      } else this.#parts.log({ level: 'warn', ...problem });
    }
  }

  #store(): void {
    const { clock, disk } = this.#parts;
    this.#storeMs = clock.now() + STORE_MS;
    const write = async (): Promise<void> => {
      for (const [kind, forests] of this.#kinds) writeKind(disk, kind, forests.stored);
      await disk.sync();
      this.#storeFailure = undefined;
    };
    this.#syncing = this.#syncing.then(write).catch((error: unknown) => {
      this.#storeFailure = errorText(error);
    });
  }
}

/** Liars have at most the committee's `faulty` stake. Even in a small committee, no single peer may reject alone. */
function membersOf({ validators, faulty }: Committee, self: number | null): Members {
  const peers = validators.filter((_, index) => index !== self);
  const stakes = peers.map(({ stake }) => stake).sort((a, b) => a - b);
  let [count, sum] = [0, 0];
  while (count < stakes.length && sum + stakes[count]! <= faulty) sum += stakes[count++]!;
  return { own: validators[self ?? -1]?.name ?? '', peers: peers.map(({ name }) => name), faulty: Math.max(1, count) };
}
