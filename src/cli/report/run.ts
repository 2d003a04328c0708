/** One run of `pq report FILE`. It holds one batch of rows at a time. */

import { isMaskedKind } from '../../app/masked-format.ts';
import { DEFAULT_LABEL } from '../../backtest/model/records.ts';
import { askForReadings } from '../../bulk/propose/readings.ts';
import { DEFAULT_KEY, type LabelRow, LabelRows, type RowOptions } from '../../bulk/report/rows.ts';
import { type JsonResult, LabelSender } from '../../bulk/report/sender.ts';
import type { HttpNode } from '../../client/http/http-node.ts';
import { MAX_BATCH } from '../../client/limits.ts';
import { isPqError, UsageError } from '../../common/errors.ts';
import { harmless, plural } from '../../common/format.ts';
import { DEFAULT_KIND } from '../../records/proposals.ts';
import { csvText } from '../../tables/csv-text.ts';
import { hideCells, ProblemSummary } from '../../tables/problem.ts';
import { EXIT, type ExitCode, errorLine } from '../exit.ts';
import { findTarget, type TargetOptions } from '../propose/target.ts';
import type { Surroundings } from '../surroundings.ts';
import { progressBar } from '../ui/progress.ts';

/** Labels in one call that may publish them for shared models. There, each needs a signature. */
const PUBLISHED_BATCH = 100;
/** Characters of a key that are sent. The node refuses a much shorter key already, and a batch must fit into a request. */
const MAX_SENT_KEY = 600;
const RUN_AGAIN = 'Run the same command again to continue: no label counts twice.';

export interface FileOptions extends RowOptions, TargetOptions {
  readonly kind?: string;
  readonly publish?: boolean;
  readonly sample?: boolean;
  readonly anyMember?: boolean;
  readonly json?: boolean;
  /** Seconds. */
  readonly wait: number;
}

/** The rows of a run by what became of them. `learned`, `published`, `publishedWrong` and `unpublished` are among the kept ones. */
class Tally {
  new = 0;
  same = 0;
  corrected = 0;
  notFound = 0;
  /** The node cannot tell whether it has the record, or cannot take a label for it. */
  notTaken = 0;
  learned = 0;
  withheld = 0;
  published = 0;
  publishedWrong = 0;
  unpublished = 0;
  /** The key has led to another member's record, whether or not the label was kept. */
  otherMember = 0;

  get kept(): number {
    return this.new + this.same + this.corrected;
  }

  get answered(): number {
    return this.kept + this.notFound + this.notTaken;
  }

  add({ change, code, models, published, publishedWrong, otherMember, taughtAgain, lacksConsent }: JsonResult): void {
    if (change === undefined) this[code === 'PROPOSAL_UNKNOWN' ? 'notFound' : 'notTaken']++;
    else this[change === 'NEW' ? 'new' : change === 'SAME' ? 'same' : 'corrected']++;
    if (change !== undefined && code !== undefined) this.unpublished++;
    if (otherMember || code === 'REPORT_OTHER_MEMBER') this.otherMember++;
    if (lacksConsent) this.withheld++;
    if (models?.length && !lacksConsent && (change !== 'SAME' || taughtAgain)) this.learned++;
    if (published?.length) this.published++;
    if (publishedWrong) this.publishedWrong++;
  }
}

/** Throws only while nothing is sent. Standard output gets the rows that have a problem. */
export async function reportFile(file: string, options: FileOptions, around: Surroundings): Promise<ExitCode> {
  const { terminal, print, signal } = around;
  const { publish = false, sample = false, json = false } = options;
  const say = (text: string): void => terminal.advice(harmless(text));
  const { nodes } = await findTarget(options);
  // Only a test network gives several nodes. All of them are the user's own, and pq propose may have used any of them.
  const anyMember = options.anyMember === true || options.id !== undefined || nodes.length > 1;
  const isMasked = options.kind === undefined ? await hasMasks(nodes[0]!) : isMaskedKind(options.kind);
  hideCells(isMasked ? [options.id ?? options.key ?? DEFAULT_KEY, DEFAULT_LABEL] : undefined);
  const rows = await LabelRows.open(file, options, say);
  const { kindless, ...counts } = await rows.check(say);
  if (sample && Math.min(counts.reject, counts.approve) === 0)
    throw new UsageError(
      'USAGE_LABEL',
      'All rows have the same label, so they are no fair sample: leave out --sample.',
    );
  const told = new Set<string>();
  const onWait = (code: string, message: string): void => {
    if (!told.has(code)) say(`${code}: ${message} Trying again for up to ${options.wait} s.`);
    told.add(code);
  };
  const sender = new LabelSender(nodes[0]!, {
    publish,
    sample,
    anyMember,
    signal,
    onWait,
    patienceMs: 1000 * options.wait,
  });
  const { kinds, forestKinds } = await sender.begin();
  const kind = kindless === 0 ? undefined : (options.kind ?? onlyKindOf(kinds));
  const total = counts.reject + counts.approve;
  say(`The file says reject in ${plural(counts.reject, 'row')}, and approve in ${counts.approve}.`);
  if (nodes.length > 1 && options.id === undefined)
    say('In this test network, a key may name the record of any member. With --api, you report as one member.');
  if (counts.unlabelled > 0) say(`Rows without a label are left out: ${counts.unlabelled}.`);

  const nameColumn = options.id === undefined ? 'key' : 'id';
  const list = json ? jsonList(print) : csvList(print, [nameColumn, 'line', 'problem']);
  const [tally, problems] = [new Tally(), new ProblemSummary()];
  let isOtherRefused = false;
  let isShared = false;
  let unlearned = 0;
  const send = async (batch: readonly LabelRow[]): Promise<void> => {
    const results = await sender.send(
      batch.map((row) => ({
        [nameColumn]: row.name.slice(0, MAX_SENT_KEY).toWellFormed(),
        kind: row.kind ?? kind,
        label: row.reject ? 'REJECT' : 'APPROVE',
      })),
    );
    for (const result of results) tally.add(result);
    isShared ||= results.some(({ models }) => models?.length);
    unlearned += results.filter((result, i) => isUnlearned(result, batch[i]!.kind ?? kind, forestKinds)).length;
    isOtherRefused ||= results.some(({ code }) => code === 'REPORT_OTHER_MEMBER');
    list.add(
      batch.flatMap(({ name, line }, i) => {
        const { code, message } = results[i]!;
        if (code === undefined) return [];
        problems.add({ code, message: `Line ${line}: ${message}`, line, column: 0, field: null });
        return [{ [nameColumn]: json ? name : harmless(name), line, problem: code }];
      }),
    );
    const { answered } = tally;
    terminal.status(`  ${progressBar(answered, total)}  ${answered} of ${total} labels are sent`, performance.now());
  };

  around.onSending?.();
  let stopped: { readonly reason: unknown } | undefined;
  try {
    const batch: LabelRow[] = [];
    for await (const row of rows.all()) {
      const mayBeEvidence = publish && (tally.kept === 0 || isShared);
      if (batch.push(row) === (mayBeEvidence ? PUBLISHED_BATCH : MAX_BATCH)) await send(batch.splice(0));
    }
    if (batch.length > 0) await send(batch);
  } catch (reason) {
    stopped = { reason };
  }
  terminal.clearStatus();
  list.end({ ...(kind && { kind }), ...counts, ...tally, unanswered: total - tally.answered });
  const summary = [...summaryOf(tally, kind, publish, isOtherRefused), ...unlearnedLines(unlearned, isShared)];
  for (const line of [...problems.lines(), ...summary]) say(line);
  if (stopped === undefined) return tally.kept === total && tally.unpublished === 0 ? EXIT.OK : EXIT.NEGATIVE;
  if (!isPqError(stopped.reason, 'INTERRUPTED')) say(errorLine(stopped.reason));
  say(`${total - tally.answered} labels have no answer. ${RUN_AGAIN}`);
  return EXIT.NEGATIVE;
}

/** `kind` is undefined for a label with an id. */
function isUnlearned(
  { change, models }: JsonResult,
  kind: string | undefined,
  forestKinds: readonly string[],
): boolean {
  const mayHaveForest = kind === undefined ? forestKinds.length > 0 : forestKinds.includes(kind);
  return change !== undefined && !models?.length && !mayHaveForest;
}

function unlearnedLines(count: number, haveOthersTaught: boolean): string[] {
  if (count === 0) return [];
  const use = "They count in this member's figures, and in windows of labels.";
  const way =
    'For a model that learns, make one with pq learn --out, and give it to --shared-model of pq committee propose. A test network begins anew with pq testnet init --force --shared-model FILE. Or use the setting forests. See docs/learning.md.';
  return [`No model of this member learns from ${count} of the labels. ${use}`, ...(haveOthersTaught ? [] : [way])];
}

async function hasMasks(node: HttpNode): Promise<boolean> {
  const { terms } = await askForReadings([node]);
  return terms.values().some(({ isMasked }) => isMasked);
}

/** The kind that `pq propose` gives the rows of a table. Throws `USAGE_KIND`. */
function onlyKindOf(kinds: readonly string[]): string {
  if (kinds.length <= 1) return kinds[0] ?? DEFAULT_KIND;
  throw new UsageError('USAGE_KIND', `A key belongs to a kind: give --kind. This node judges ${kinds.join(', ')}.`);
}

function summaryOf(tally: Tally, kind: string | undefined, publish: boolean, isOtherRefused: boolean): string[] {
  const { kept, same, corrected, notFound, notTaken, learned, published, publishedWrong, unpublished } = tally;
  return [
    `Your node has ${kept} of the labels: ${tally.new} new, ${corrected} corrected, ${same} as before.`,
    notFound > 0 && `Not found${kind === undefined ? '' : ` among the records of kind ${kind}`}: ${notFound}.`,
    notFound > 0 &&
      kind !== undefined &&
      'Check --kind, and the spelling of the keys: a spreadsheet may have removed leading zeros, or added .0 or commas. A record that a veto has refused takes no label: see pq audit --subject vetoes. Imported history gets its labels from pq windows import.',
    notTaken > 0 && `Not taken for other reasons: ${notTaken}.`,
    tally.otherMember > 0 &&
      (isOtherRefused
        ? `Keys under which only another member has a record: ${tally.otherMember}. Members may use one key for different records. Give --any-member only if you mean theirs.`
        : `Labels that went to a record which another member has proposed: ${tally.otherMember}.`),
    learned > 0 &&
      !publish &&
      `Shared models learn from ${learned}. They are not published, but your node's gradients can reveal them. Training needs the gradients of most members, such as three of four.`,
    tally.withheld > 0 && `Your node sends no gradients of ${tally.withheld} of them yet: pq status says why.`,
    publish && `Published to all members: ${published}.${unpublished > 0 ? ` Not published: ${unpublished}.` : ''}`,
    publishedWrong > 0 &&
      `For ${publishedWrong}, you have published the opposite label${publish ? '.' : ': --publish replaces it.'}`,
  ].filter((line) => line !== false);
}

/** The rows with a problem, printed as they come. */
interface List {
  add(rows: readonly object[]): void;
  end(figures: object): void;
}

function csvList(print: (text: string) => void, columns: readonly string[]): List {
  let header = `${columns.join(',')}\n`;
  return {
    add(rows) {
      if (rows.length === 0) return;
      print(header + csvText(rows, columns));
      header = '';
    },
    end: () => undefined,
  };
}

function jsonList(print: (text: string) => void): List {
  let count = 0;
  print('{\n  "problems": [');
  return {
    add: (rows) => print(rows.map((row) => `${count++ === 0 ? '' : ','}\n    ${JSON.stringify(row)}`).join('')),
    end: (figures) => print(`${count === 0 ? '' : '\n  '}],${JSON.stringify(figures, null, 2).slice(1)}\n`),
  };
}
