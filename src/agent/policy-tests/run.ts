/**
 * The tests of a policy. This folder reads their tables, lets an agent judge them, and compares the results. It may import the rest of
 * `agent`. A table is played as a history on empty windows. Each row counts as it is expected, so one failure causes no others.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { recordText } from '../../app/record-format.ts';
import { isPqError } from '../../common/errors.ts';
import { MAX_RECORD_BYTES } from '../../protocol/constants.ts';
import { TEST_RECORDS } from '../../records/fields.ts';
import { guardedIn, type KindReaders } from '../../records/kind-readers.ts';
import { LazyData, type ProposalData } from '../../records/proposals.ts';
import type { ReadRecord } from '../../records/reader.ts';
import { PlayedWindows } from '../../records/windows/played.ts';
import type { Agent } from '../agent.ts';
import { answerOfRules, answerOfVote, answerText, type RowAnswer, stateOf, type TestState } from './results.ts';
import { isRefusal, readTests, type TestRow } from './table.ts';

/** The models' time for one table, milliseconds. A hanging server delays a start or a reload by so much. */
const TABLE_MS = 20_000;
/** Rows that are read or judged in one turn of the event loop. Votes go on between them. */
const PIECE_ROWS = 16;
/** It meets no word, or every stop would pass under a misspelt kind. */
const NO_JUDGE: RowAnswer = { possible: ['no vote'], cause: 'this member has no model or rule for the kind' };

export interface TestResult {
  /** The kind and the line. */
  readonly key: string;
  readonly kind: string;
  readonly line: number;
  readonly word: TestRow['word'];
  readonly state: TestState;
  /** A sentence for the operator, without the record's values. */
  readonly text: string;
  /** Changes whenever a list changes something for this row. */
  readonly byLists: string;
  /** The names of the rules that fire on it. */
  readonly fired: readonly string[];
}

export interface RunOptions {
  /** The keys of the tests that are judged. Default: all. */
  readonly only?: ReadonlySet<string>;
  /** Once it is aborted, no further row goes to the models. */
  readonly signal?: AbortSignal | undefined;
}

/** A row after the member's own door: refused there, or ready for the vote. */
type Played = { readonly answer: RowAnswer; readonly vetoes?: readonly string[] } | { readonly item: ProposalData };

/** One result for each test. `agent`: see `Agent.twin`. `files`: the table of each kind. Throws `CONFIG_TESTS`. */
export async function runTests(
  agent: Agent,
  files: Readonly<Record<string, string>>,
  options: RunOptions = {},
): Promise<TestResult[]> {
  const tables: Table[] = [];
  for (const [kind, path] of Object.entries(files))
    tables.push({ kind, path, rows: await readTests(path, kind, agent.readers.policy) });
  return (await Promise.all(tables.map((table) => runTable(agent, table, options)))).flat();
}

interface Table {
  readonly kind: string;
  readonly path: string;
  readonly rows: readonly TestRow[];
}

async function runTable(agent: Agent, { kind, path, rows }: Table, options: RunOptions): Promise<TestResult[]> {
  const { readers } = agent;
  const set = readers.policy.windows.find((each) => each.kind === kind);
  const windows = new PlayedWindows(set, guardedIn(readers.policy, set));
  const untilMs = performance.now() + TABLE_MS;
  const results: TestResult[] = [];
  for (let from = 0; from < rows.length; from += PIECE_ROWS) {
    await nextTurn();
    const tests = rows.slice(from, from + PIECE_ROWS).flatMap((row) => {
      const played = play(row, readers, windows);
      const key = `${kind} ${row.line}`;
      return played !== undefined && (options.only?.has(key) ?? true) ? { row, key, played } : [];
    });
    const items = tests.flatMap(({ played }) => ('item' in played ? played.item : []));
    const votes = await votesOn(agent, items, options.signal?.aborted ? 0 : untilMs - performance.now());
    for (const { row, key, played } of tests) {
      const answer = 'item' in played ? votes.get(played.item)! : played.answer;
      const text = `${path}, line ${row.line}: ${answerText(row, answer)}`;
      const outcome = 'item' in played ? readers.policy.rulebook.judge(played.item) : { fired: played.vetoes };
      const ruled = 'item' in played && [outcome, set?.lists && played.item.text];
      results.push({
        key,
        kind,
        line: row.line,
        word: row.word,
        // The other members can approve any record that gets to the vote.
        state: 'item' in played && isRefusal(row.word) ? 'approved' : stateOf(row, answer),
        text,
        byLists: JSON.stringify(ruled || answer),
        fired: outcome?.fired ?? [],
      });
    }
  }
  return results;
}

/** Takes a row as a validator takes a client's record, and counts it for later rows. Undefined for a sound row of history. */
function play(row: TestRow, readers: KindReaders, windows: PlayedWindows): Played | undefined {
  const { word, meets, outcome, problem } = row;
  const record = recordOf(row, readers);
  if ('possible' in record) return { answer: record };
  if (problem) return { answer: { possible: ['unreadable'], cause: `${problem.code} in column ${problem.column}` } };
  const seen = windows.see(record);
  const { rulebook } = readers.policy;
  const plain = meets.length > 0 && seen.addTo(readers.plainOf(record) ?? record);
  const veto = plain && rulebook.vetoOn(plain);
  if (word === 'approve' || (!isRefusal(word) && !veto)) seen.count(outcome, word === 'reported');
  if (!veto) return meets.length > 0 ? { item: seen.addTo(record) } : undefined;
  const cause = `the veto ${veto.rule.name}`;
  if (veto.problem === undefined)
    return { answer: { possible: ['veto'], cause }, vetoes: rulebook.firedVetoesOn(plain) };
  return { answer: { possible: ['an error'], cause: `${cause} cannot be computed: ${veto.problem}` } };
}

/** The record as the members get it, or the reason why this member does not take it. */
function recordOf({ record: plain }: TestRow, readers: KindReaders): ReadRecord | RowAnswer {
  const { kind } = plain;
  if (readers.hasMasks && !readers.policy.schemas.has(kind))
    return { possible: ['an error'], cause: 'with masks, each kind needs a schema' };
  try {
    const sent = readers.maskOf(kind)?.apply(plain, MAX_RECORD_BYTES).record ?? plain;
    const text = recordText(sent);
    const record = readers.one(new LazyData(kind, sent.data, () => text));
    const breach = readers.plainOf(record)?.ownBreach ?? record.ownBreach;
    return breach === undefined ? record : { possible: ['invalid'], cause: `the schema: ${breach}` };
  } catch (error) {
    if (!isPqError(error)) throw error;
    return { possible: [error.code === 'RECORD_SCHEMA' ? 'invalid' : 'an error'], cause: error.message };
  }
}

async function votesOn(agent: Agent, items: ProposalData[], leftMs: number): Promise<Map<ProposalData, RowAnswer>> {
  if (!items.every(({ kind }) => agent.judges(kind))) return new Map(items.map((item) => [item, NO_JUDGE]));
  for (const item of items) TEST_RECORDS.add(item);
  const all = leftMs > 0 && items.length > 0 ? await agent.groundsOn(items, leftMs) : undefined;
  const [outage = `a model or check gave no answer within ${TABLE_MS / 1000} seconds`] = agent.modelFailures();
  const answerAt = (item: ProposalData, i: number): RowAnswer =>
    all ? answerOfVote(all[i]!, outage) : answerOfRules(agent.readers.policy.rulebook.judge(item), outage, true);
  return new Map(items.map((item, i) => [item, answerAt(item, i)]));
}
