/** `pq verify` for the file of a period: its report, and the table of its decisions. */
import { escapeControls } from '../../api/escape.ts';
import type { AnswerVerifier } from '../../client/http/answer-verifier.ts';
import { isWithin, linesOf, PERIOD_FORMAT, timeText } from '../../client/period/lines.ts';
import type { PeriodOptions } from '../../client/period/reader.ts';
import type { PeriodDecision, VerifiedPeriod } from '../../client/period/totals.ts';
import { isPqError } from '../../common/errors.ts';
import { harmless, plural } from '../../common/format.ts';
import { parseJson } from '../../common/json.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import { Spool } from '../../disk/spool.ts';
import { csvCell } from '../../tables/csv-text.ts';
import { exportedKey } from '../../tables/decision-export.ts';
import type { Terminal } from '../ui/terminal.ts';

/** The first line of a period, or any JSON lines: an answer has only one object. */
const BEGINNING = new RegExp(`^\\s*\\{(?:"format":"${PERIOD_FORMAT}"|[^\\n]*\\}\\r?\\n\\{)`);
const COLUMNS = 'time,kind,key,decision,accepted,reason,confidence,execution,proposer,id,cursor,data,act,ruling,votes';
/** An undecided record in the spool. It waits for the rulings there, and no finished row begins with a brace. */
const UNDECIDED = /(?<=^|\n)\{[^\n]*/g;

export interface PeriodFlags {
  readonly since?: number;
  readonly until?: number;
  readonly out?: string;
  readonly kind?: string;
  readonly key?: string;
}

/** `rows`: the number of rows that `--out` has written. */
export type PeriodReport = VerifiedPeriod & { readonly rows?: number } & (
    | { readonly verified: true }
    | { readonly verified: false; readonly code: 'PERIOD_INCOMPLETE'; readonly reason: string }
  );

export type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

export function beginsPeriod(head: Uint8Array): boolean {
  return BEGINNING.test(new TextDecoder().decode(head));
}

/** As `verifyPeriod`, but a period that only lacks records gives a report. */
async function reportOf(verifier: AnswerVerifier, chunks: Chunks, options: PeriodOptions): Promise<PeriodReport> {
  try {
    return { verified: true, ...(await verifier.verifyPeriod(linesOf(chunks), options)) };
  } catch (error) {
    if (!isPqError(error) || error.code !== 'PERIOD_INCOMPLETE') throw error;
    return { verified: false, code: error.code, reason: error.message, ...(error.data.period as VerifiedPeriod) };
  }
}

/** Writes the table only if all proofs are valid. Throws as `verifyPeriod`. */
export async function checkPeriod(
  verifier: AnswerVerifier,
  chunks: Chunks,
  { since: sinceMs, until: untilMs, out, kind, key }: PeriodFlags,
): Promise<PeriodReport> {
  if (out === undefined) return reportOf(verifier, chunks, { sinceMs, untilMs });
  const spool = new Spool(out);
  const times = { sinceMs: sinceMs ?? 0, untilMs: untilMs ?? Number.POSITIVE_INFINITY };
  let rows = 0;
  const onDecision = (decision: PeriodDecision): void => {
    const { record, reason, decidedMs } = decision;
    // A decision without its record may be of any kind and key. Otherwise a member could keep it out of the table.
    const isOther = record && ((kind ?? record.kind) !== record.kind || (key ?? record.key) !== record.key);
    if (isOther || !isWithin(times, decidedMs)) return;
    rows += 1;
    spool.add(`${reason === 'SPLIT' ? JSON.stringify(decision) : rowOf(decision)}\n`);
  };
  try {
    const period = await reportOf(verifier, chunks, { sinceMs, untilMs, onDecision });
    replaceFile(out, tableOf(spool.read(), period), { isPrivate: true });
    return { ...period, rows };
  } finally {
    spool.close();
  }
}

function* tableOf(pieces: Iterable<string>, { withRuling }: VerifiedPeriod): Generator<string> {
  yield `${COLUMNS}\n`;
  for (const piece of pieces)
    yield piece.replace(UNDECIDED, (line) => rowOf(withRuling(parseJson(line) as PeriodDecision)));
}

function rowOf(found: PeriodDecision): string {
  const { record, decision, accepted, reason, confidence, execution, proposer, id, cursor, act, ruling } = found;
  const votes = found.votes?.map(({ validator, verdict }) => `${validator} ${verdict}`).join(', ');
  // JSON always needs quotes, and an object is no formula.
  const data = record && `"${escapeControls(JSON.stringify(record.data)).replaceAll('"', '""')}"`;
  const named = [timeText(found.decidedMs), record?.kind, textCell(exportedKey(record?.key ?? ''))];
  const result = [decision, accepted, reason, confidence, execution, textCell(proposer), id, cursor];
  return [...named, ...result, data, act, ruling, textCell(votes)].join(',');
}

function textCell(text = ''): string {
  return csvCell(escapeControls(text), false);
}

export function printPeriod(terminal: Terminal, period: PeriodReport): void {
  const { since, until, withoutRecord, rows } = period;
  const warn = (label: string, text: string): void =>
    terminal.line(`  ${terminal.paint('yellow', label.padEnd(10))}  ${text}`);
  const decisions = plural(period.decisions, 'decision');
  const rest =
    withoutRecord === undefined ? 'none is missing' : `${withoutRecord.count} more whose records are deleted`;
  if (period.verified) terminal.line(`${terminal.paint('green', 'VERIFIED')}  ${decisions}, and ${rest}`);
  else terminal.line(`${terminal.paint('yellow', 'INCOMPLETE')}  ${period.reason}`);
  terminal.line(`  period      from ${since} until ${until}`);
  if (period.endsEarly)
    warn(
      'ends early',
      `with commit ${period.lastCommit}, the last one in the file. It proves nothing about later decisions`,
    );
  for (const [kind, results] of Object.entries(period.kinds))
    terminal.line(`  kind        ${kind}: ${countsText(results)}`);
  if (withoutRecord !== undefined) {
    const { count, first, last } = withoutRecord;
    warn('no record', `${plural(count, 'decision')}, from ${first} to ${last}`);
  }
  for (const { time, words } of period.changes) terminal.line(`  change      ${time}: ${harmless(words)}`);
  const others = countsText(period.others);
  if (others !== '') terminal.line(`  besides     ${others}`);
  terminal.line(`  chain       ${period.chainId}`);
  if (rows !== undefined) terminal.line(`  table       ${plural(rows, 'row')}`);
}

function countsText(counts: Readonly<Record<string, number>>): string {
  return Object.entries(counts)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, count]) => `${name} ${count}`)
    .join(', ');
}
