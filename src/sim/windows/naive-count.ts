/** The windows as docs/windows.md defines them, counted from a whole archive. It shares no code with the nodes' windows. */
import { type JsonRecord, recordText, saltIn } from '../../app/record-format.ts';
import { toHex } from '../../common/bytes.ts';
import { labelsIn } from '../../member/labels/published.ts';
import type { ArchivedDecision } from '../../node/archive/archived-decision.ts';

const BUCKETS = 32;
const MAX_DISTINCT = 64;
const MAX_AHEAD_MS = 300_000;

/** A file of windows. `over` is in seconds, and `by` is always a list. */
export interface WindowFile {
  readonly kind: string;
  readonly time?: string;
  readonly windows: Readonly<Record<string, WindowEntry>>;
}

interface WindowEntry {
  readonly by: readonly string[];
  readonly over: `${number}s`;
  readonly value: string;
  readonly from?: 'own';
}

/** A record at its first decision, with the label of each member that counts. */
export interface CountedRecord {
  readonly record: JsonRecord;
  readonly decidedMs: number;
  readonly proposer: string;
  readonly labels: Map<string, { readonly order: number; readonly reject: boolean }>;
}

/** Proposals with the same name are one record. A record without a key is told from an equal one by its salt and its expiry. Labels ignore the expiry. */
export function nameOfRecord(record: JsonRecord, salt: Uint8Array, expiryMs = 0): string {
  return `${record.key === undefined ? `${toHex(salt)} ${expiryMs}` : ''}${recordText(record)}`;
}

export class NaiveCount {
  /** By {@link nameOfRecord}. */
  readonly records = new Map<string, CountedRecord>();

  /** The first record of each name without an expiry, which has the labels. */
  readonly labelled = new Map<string, CountedRecord>();

  /** `decisions`: all, the oldest first. */
  constructor(decisions: Iterable<ArchivedDecision>) {
    const byId = new Map<string, CountedRecord>();
    for (const decision of decisions) {
      const record = decision.record();
      if (record === undefined) continue;
      const { proposal } = decision.proposal()!;
      const name = nameOfRecord(record, saltIn(proposal), proposal.expiryMs);
      const first = { record, decidedMs: decision.entry.timeMs, proposer: decision.proposer, labels: new Map() };
      if (!this.records.has(name)) this.records.set(name, first);
      const labelName = nameOfRecord(record, saltIn(proposal));
      if (!this.labelled.has(labelName)) this.labelled.set(labelName, this.records.get(name)!);
      byId.set(toHex(decision.decided.id), this.labelled.get(labelName)!);
      const { member = '', order = 0, labels = [] } = labelsIn(decision) ?? {};
      for (const { id, reject } of labels) {
        const given = byId.get(toHex(id))?.labels;
        if (order >= (given?.get(member)?.order ?? 0)) given?.set(member, { order, reject });
      }
    }
  }

  /** The value that `member` finds for the fields `asked` at a time, without a record of its own. Null: it is missing. */
  valueOf(file: WindowFile, name: string, asked: JsonRecord['data'], timeMs: number, member: string): number | null {
    const { by, over, value, from } = file.windows[name]!;
    if (by.some((field) => asked[field] === undefined)) return null;
    const bucketOf = (ms: number): number => Math.floor(ms / Math.floor((1000 * Number.parseInt(over, 10)) / BUCKETS));
    const within = [...this.records.values()].flatMap((each) => {
      const { kind, data } = each.record;
      const atMs = file.time === undefined ? each.decidedMs : Date.parse(String(data[file.time]));
      const age = bucketOf(timeMs) - bucketOf(atMs);
      const isAsked = kind === file.kind && by.every((field) => data[field] === asked[field]);
      return isAsked && atMs <= each.decidedMs + MAX_AHEAD_MS && age >= 0 && age <= BUCKETS ? { ...each, atMs } : [];
    });
    const reporters = within.map(({ labels }) =>
      [...labels].flatMap(([who, { reject }]) => (reject && (from !== 'own' || who === member) ? who : [])),
    );
    if (value === 'reported') return reporters.filter(({ length }) => length > 0).length;
    if (value === 'reporters') return new Set(reporters.flat()).size;
    const taken = within.filter(({ proposer }) => from !== 'own' || proposer === member);
    const recent = taken.filter(({ atMs }) => atMs > timeMs - 1000 * Number.parseInt(over, 10));
    const hasRecent = ({ atMs }: { atMs: number }): boolean =>
      recent.some((each) => bucketOf(each.atMs) === bucketOf(atMs));
    const counted = /^(?:since|distinct)/.test(value) ? taken : taken.filter(hasRecent);
    if (value === 'count') return counted.length;
    if (value === 'since')
      return counted.length === 0 ? null : Math.max(0, timeMs - Math.max(...counted.map(({ atMs }) => atMs))) / 1000;
    const [measure, field] = value.split(/[()]/);
    const values = counted.flatMap(({ record }) => record.data[field!] ?? []);
    if (measure === 'distinct') return Math.min(MAX_DISTINCT, new Set(values).size);
    const numbers = values.filter((each) => typeof each === 'number');
    if (numbers.length === 0) return null;
    if (measure === 'min' || measure === 'max') return Math[measure](...numbers);
    return numbers.reduce((sum, each) => sum + each, 0) / (measure === 'mean' ? numbers.length : 1);
  }
}
