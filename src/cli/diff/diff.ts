/**
 * Compares two policies on a table.
 *
 * `pq policy diff` also exits with 2 for changes whose effect a table cannot show. The table is an export, and the schema or an old veto
 * may have become looser. A window still counts rejections that the new policy drops; further rules alone only get a remark. An unread copy
 * differs from the file that `config.yaml` names. A refused row may now get to the vote, or a veto becomes another verdict. `late` grows, a
 * window gets `from`, or `timeoutPhase` or `review` changes. The old folder's validator has last voted by another policy.
 */

import { readFileSync, statSync } from 'node:fs';
import { LLMModel } from '../../agent/llm/llm-model.ts';
import type { Model } from '../../agent/model.ts';
import { differencesOf } from '../../backtest/diff/differences.ts';
import { shownRow } from '../../backtest/diff/shown-row.ts';
import { type Result, Side, type SideOptions } from '../../backtest/diff/side.ts';
import { unseenBetween } from '../../backtest/diff/unseen.ts';
import type { RowRecord } from '../../backtest/model/records.ts';
import { LIMITS } from '../../backtest/rehearsal/answers.ts';
import { forTable, kindFor } from '../../backtest/rehearsal/policy.ts';
import { UsageError } from '../../common/errors.ts';
import { plural, shellWord } from '../../common/format.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { requireOutput } from '../../disk/output-file.ts';
import { loadKernels } from '../../kernels/load.ts';
import { lastPolicyIn } from '../../member/policies/periods.ts';
import { committeeOf } from '../../protocol/committee/committee.ts';
import { DEFAULT_KIND } from '../../records/proposals.ts';
import { openSource, type Source } from '../../tables/source.ts';
import type { OpenPolicy } from '../../validator/policy/equip.ts';
import { changeAtStart } from '../../validator/policy/tests.ts';
import { unreadCopies } from '../../validator/policy/unread-copies.ts';
import { EXIT, type ExitCode } from '../exit.ts';
import { type JsonOption, terminalBeside, writeJson } from '../json-option.ts';
import { PRINTING } from '../model/call-progress.ts';
import { clearStatus, printRemarks } from '../model/output.ts';
import { genesisFileFor, withPolicyFolder } from '../policy-folder.ts';
import { Changes } from './changes.ts';
import { Effects } from './effects.ts';
import { DiffProgress } from './progress.ts';

const VOTED_ON = 'Some rows that were refused now get to the vote. It is not known whether other members approve them.';

export interface DiffOptions extends Omit<SideOptions, 'pooling' | 'countsBreaches' | 'remark'> {
  readonly kind?: string;
  readonly genesis?: string;
  readonly json?: JsonOption;
  readonly out?: string;
}

/** Throws the errors of the policies and of the table. */
export async function diff(
  oldFolder: string,
  newFolder: string,
  path: string,
  options: DiffOptions,
): Promise<ExitCode> {
  const genesis = genesisFileFor(newFolder, genesisFileFor(oldFolder, options.genesis));
  const progress = new DiffProgress();
  requireOutput(options.json, 'report of a diff');
  requireOutput(options.out, 'table of changes');
  const source = await openSource(path, LIMITS, (name, share) => progress.read(name, share));
  return withPolicyFolder(
    oldFolder,
    genesis,
    (old) =>
      withPolicyFolder(newFolder, genesis, (next) => {
        const known = new Set(old.warnings.map(({ message }) => message));
        const warnings = next.warnings.filter(({ message }) => !known.has(message));
        printRemarks(warnings.map(({ code, message }) => `warn ${code}: ${message}`));
        const changes = new Changes(options.out);
        changes.problems.push(...staleHomeProblems(oldFolder, old));
        for (const { path, copy } of [
          ...unreadCopies(oldFolder, old.settings),
          ...unreadCopies(newFolder, next.settings),
        ])
          if (differ(path, copy))
            changes.problems.push(
              `It is not known what ${copy} approves: it differs from ${path}, which was read in its place.`,
            );
        return compare(old, next, source, progress, changes, options);
      }),
    { willVote: false },
  );
}

async function compare(
  old: OpenPolicy,
  next: OpenPolicy,
  source: Source,
  progress: DiffProgress,
  changes: Changes,
  options: DiffOptions,
): Promise<ExitCode> {
  const kind = kindFor([old, next], options.kind) ?? DEFAULT_KIND;
  const differences = differencesOf(old, next, kind);
  const { isSame, isStricter, refusing, unjudged } = differences;
  changes.problems.push(...unjudged.map((change) => `The comparison cannot judge this change: ${change}.`));
  const told = new Set<string>();
  const shared: SideOptions = {
    ...options,
    pooling: old.genesis?.application.decide?.[kind] === 'pooled' ? committeeOf(loadKernels(), old.genesis) : undefined,
    countsBreaches: !isSame('schema'),
    listener: PRINTING,
    remark(lines) {
      printRemarks(lines.filter((line) => !told.has(line)));
      for (const line of lines) told.add(line);
    },
  };
  const before = new Side(old, await forTable(old, kind, options.schema), shared);
  const after = new Side(next, await forTable(next, kind, options.schema), shared, before);
  // Both are opened first, so that wrong input costs no paid call.
  const oldTable = await before.open(source);
  const table = await after.open(source);
  shared.remark([...new Set([...oldTable.notes, ...table.notes])]);
  const paid = [...before.paid, ...after.paid];
  const distinct = shareAnswers(paid);
  // Other windows or another schema may change the text that a model gets.
  progress.begin(table.count, paid, isSame('set') && isSame('schema') ? distinct : paid.length);
  for await (const batch of before.judge(oldTable)) progress.add(batch.length);
  const unseenIn = unseenBetween(before, after, table, differences);
  const effects = new Effects(before, after, differences);
  let place = 0;
  let leftOut = 0;
  let releasedLine: number | undefined;
  let isAnyLocked = false;
  let isVotedOn = false;
  const add = (record: RowRecord, earlier: Result, result: Result): void => {
    const { verdict: was } = earlier;
    const { verdict } = result;
    const unseen = unseenIn(earlier, result);
    changes.add(earlier, result, unseen, record, () =>
      shownRow(record, [before, earlier], [after, result], options.key),
    );
    if (unseen !== undefined || was !== verdict) effects.add(earlier, result, unseen === undefined);
    isVotedOn ||= was === 'refused' && (verdict === 'rejected' || verdict === 'undecided');
    if (was === 'rejected' && verdict !== 'rejected') releasedLine ??= record.line;
    if (was !== 'approved' && verdict !== 'approved') isAnyLocked ||= after.seesRejections(record.row);
  };
  for await (const batch of after.judge(table)) {
    progress.add(batch.length);
    for (const [record, result] of batch) {
      const { line, item } = record;
      const earlier = before.results[place++];
      if (earlier && result) add(record, earlier, result);
      else if (options.kind !== undefined || !next.agent.judges(item.kind)) leftOut += 1;
      else changes.addUnknown({ cause: 'another kind', detail: `Compare it with --kind ${item.kind}.` }, line);
    }
  }
  clearStatus();
  const released = releasedLine !== undefined && isAnyLocked ? [releaseText(releasedLine)] : [];
  // A further rule that stops records never fails the comparison.
  if (isStricter && isSame('schema')) printRemarks(released);
  else changes.problems.push(...released);
  if (refusing.length > 0 && ['decision', 'cursor'].every((name) => table.envelopeNames.includes(name)))
    changes.problems.push(exportText(refusing));
  if (isVotedOn && !unjudged.some((change) => change.includes('former veto'))) changes.problems.push(VOTED_ON);
  const figures = changes.figures();
  if (figures.rows === 0)
    throw new UsageError('RECORD_NONE', `${table.name} has no record of kind ${kind}: check --kind.`);
  if (leftOut > 0) printRemarks([`Left out: ${plural(leftOut, 'row')} of another kind than ${kind}.`]);
  changes.write();
  const terminal = terminalBeside(options.json);
  effects.show(terminal);
  changes.show(terminal, kind);
  const code = exitCodeFor(figures);
  if (code === EXIT.OK) effects.showUntested(terminal);
  const policies = { old: old.id, new: next.id };
  writeJson(options.json, { kind, policies, differences: effects.differences, ...figures });
  return code;
}

function exitCodeFor({ newlyApproved, unknown, problems }: ReturnType<Changes['figures']>): ExitCode {
  if (newlyApproved > 0) return EXIT.NEGATIVE;
  return unknown + problems.length > 0 ? EXIT.USAGE : EXIT.OK;
}

function staleHomeProblems(home: string, { agent: { policy }, settings: { masks = {} } }: OpenPolicy): string[] {
  const last = lastPolicyIn(homePaths(home).policies);
  // The schemas of masked kinds may depend on a secret.
  const masked = Object.entries(last?.schemas ?? {}).filter(([kind]) => Object.hasOwn(masks, kind));
  const schemas = masked.length > 0 && { schemas: { ...policy.schemas, ...Object.fromEntries(masked) } };
  // A node of `pq node` adds these itself, and they judge no client's record.
  const builtIn = last?.modules.filter(({ name }) => name.startsWith('devnet-')) ?? [];
  const own = { ...policy, ...schemas, modules: [...policy.modules, ...builtIn] };
  if (last === undefined || changeAtStart(home, { policy: own }) === 'none') return [];
  return [
    `The validator of ${home} has last voted by another policy than that of its config.yaml. The comparison knows neither its options nor the earlier state of its files. To see the effect of edited files, run pq model reload --dry-run --home ${shellWord(home)}.`,
  ];
}

function releaseText(line: number): string {
  return `The new policy no longer rejects some rows, first in line ${line}. Windows with "only": "rejected" still count them here, so later verdicts are not known. Try it with pq rehearse --policy.`;
}

function exportText(refusing: readonly string[]): string {
  return `It is not known whether refused records are newly approved: an export lacks them, and ${refusing.join(' and ')} may now let more records pass. Compare on your own table. pq audit --subject vetoes names the vetoed records.`;
}

/** Equal models share their answers, because calls cost money, and a server's noise is no change. Returns the number of different ones. */
function shareAnswers(models: readonly Model[]): number {
  const groups = Map.groupBy(models, ({ sha256, address }) => `${sha256} ${address}`);
  for (const equal of groups.values()) {
    const answers = new Map<string, number>();
    for (const model of equal) if (model instanceof LLMModel && equal.length > 1) model.share(answers);
  }
  return groups.size;
}

function differ(a: string, b: string): boolean {
  return [a, b].every((path) => statSync(path).isFile()) && !readFileSync(a).equals(readFileSync(b));
}
