/** Compares two policies on a table. */
import { readFileSync, statSync } from 'node:fs';
import { LLMModel } from '../../agent/llm/llm-model.ts';
import type { Model } from '../../agent/model.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { loadKernels } from '../../kernels/load.ts';
import { lastPolicyIn } from '../../member/policies/periods.ts';
import { committeeOf } from '../../protocol/committee/committee.ts';
import { addedNamesOf } from '../../records/windows/window-set.ts';
import { keyOf, type TableRow, without } from '../../tables/row.ts';
import { openSource, type Source } from '../../tables/source.ts';
import type { OpenPolicy } from '../../validator/policy/equip.ts';
import { changeAtStart } from '../../validator/policy/tests.ts';
import { EXIT, type ExitCode, UsageError } from '../exit.ts';
import { requireOutput } from '../files.ts';
import { type JsonOption, terminalBeside, writeJson } from '../json-option.ts';
import { clearStatus, printRemarks } from '../model/output.ts';
import { DEFAULT_KIND } from '../model/records.ts';
import { filesOfPolicy, genesisFileFor, unreadCopies, withPolicyFolder } from '../policy-folder.ts';
import { LIMITS } from '../rehearsal/answers.ts';
import { forTable, kindFor } from '../rehearsal/policy.ts';
import { plural } from '../ui/format.ts';
import { Changes, type Row } from './changes.ts';
import { differencesOf } from './differences.ts';
import { DiffProgress } from './progress.ts';
import { type Result, Side, type SideOptions } from './side.ts';
import { unseenBetween } from './unseen.ts';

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
  const source = await openSource(path, LIMITS, (name, share) => progress.read(name, share));
  return withPolicyFolder(
    oldFolder,
    genesis,
    (old) =>
      withPolicyFolder(newFolder, genesis, (next) => {
        const inputs = [
          path,
          genesis,
          options.schema,
          options.history,
          filesOfPolicy(oldFolder, old.settings),
          filesOfPolicy(newFolder, next.settings),
        ];
        for (const file of [options.json, options.out]) requireOutput(file, inputs);
        const known = new Set(old.warnings.map(({ message }) => message));
        const warnings = next.warnings.filter(({ message }) => !known.has(message));
        printRemarks(warnings.map(({ code, message }) => `warn ${code}: ${message}`));
        printRemarks(staleHomeNotes(oldFolder, old));
        const changes = new Changes(options.out);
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
  printRemarks(changeNotes(old, next, unjudged));
  const told = new Set<string>();
  const shared: SideOptions = {
    ...options,
    pooling: old.genesis?.application.decide?.[kind] === 'pooled' ? committeeOf(loadKernels(), old.genesis) : undefined,
    countsBreaches: !isSame('schema'),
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
  const added = after.set === undefined ? [] : addedNamesOf(after.set);
  let place = 0;
  let leftOut = 0;
  let releasedLine: number | undefined;
  let isAnyLocked = false;
  const noteRejections = ({ verdict: was }: Result, { verdict }: Result, row: TableRow): void => {
    if (was === 'rejected' && verdict !== 'rejected') releasedLine ??= row.line;
    if (was !== 'approved' && verdict !== 'approved') isAnyLocked ||= after.seesRejections(row);
  };
  for await (const batch of after.judge(table)) {
    progress.add(batch.length);
    for (const [{ line, row, item }, result] of batch) {
      const earlier = before.results[place++];
      const rowOf = (): Row => ({
        line,
        key: keyOf(row.envelope?.key) || undefined,
        data: [after.label, ...added].reduce(without, row.data),
      });
      if (earlier && result) {
        changes.add(earlier, result, unseenIn(earlier, result), rowOf);
        noteRejections(earlier, result, row);
      } else if (options.kind !== undefined || !next.agent.judges(item.kind)) leftOut += 1;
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
  const figures = changes.figures();
  if (figures.rows === 0)
    throw new UsageError('RECORD_NONE', `${table.name} has no record of kind ${kind}: check --kind.`);
  if (leftOut > 0) printRemarks([`Left out: ${plural(leftOut, 'row')} of another kind than ${kind}.`]);
  changes.write();
  changes.show(terminalBeside(options.json), kind);
  writeJson(options.json, { kind, policies: { old: old.id, new: next.id }, ...figures });
  if (figures.newlyApproved > 0) return EXIT.NEGATIVE;
  return figures.unknown + figures.problems.length > 0 ? EXIT.USAGE : EXIT.OK;
}

function staleHomeNotes(home: string, { agent: { policy }, settings: { masks = {} } }: OpenPolicy): string[] {
  const last = lastPolicyIn(homePaths(home).policies);
  // The schemas of masked kinds may depend on a secret.
  const masked = Object.entries(last?.schemas ?? {}).filter(([kind]) => Object.hasOwn(masks, kind));
  const own =
    masked.length === 0 ? policy : { ...policy, schemas: { ...policy.schemas, ...Object.fromEntries(masked) } };
  if (last === undefined || changeAtStart(home, { policy: own }) === 'none') return [];
  return [
    `The validator of ${home} has last voted by another policy than that of its config.yaml. The comparison knows neither its options nor the earlier state of its files.`,
  ];
}

function changeNotes(old: OpenPolicy, next: OpenPolicy, unjudged: readonly string[]): string[] {
  if (unjudged.length > 0) return [`The comparison cannot judge these changes: ${unjudged.join('; ')}.`];
  return old.id !== undefined && old.id === next.id ? ['Both folders have the same policy id.'] : [];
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
