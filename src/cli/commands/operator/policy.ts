/** `pq policy show` prints a policy that a validator has voted by, and the texts whose hashes name it and its models. */
import { hash } from 'node:crypto';
import { mkdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { Command } from 'commander';
import type { Question } from '../../../agent/model.ts';
import { AUDIT_REMARK } from '../../../agent/model-doubt.ts';
import { keyOfParts, keyPartsOf } from '../../../agent/model-source.ts';
import type { Card } from '../../../agent/onnx/card.ts';
import { pluginKeyOf } from '../../../agent/plugin-code.ts';
import { manifestOf, NO_ID, type PolicyModel } from '../../../agent/policy.ts';
import { PqError, UsageError } from '../../../common/errors.ts';
import { harmless } from '../../../common/format.ts';
import { homePaths } from '../../../disk/home-layout.ts';
import { replaceFile, replaceJsonFile } from '../../../disk/replace-file.ts';
import { wholeCopyIn } from '../../../member/policies/kept-models.ts';
import { type Period, withPeriods } from '../../../member/policies/periods.ts';
import { sortedJson } from '../../../records/json-hash.ts';
import { ANY_KIND } from '../../../records/proposals.ts';
import { requireHome } from '../../operator/require-home.ts';
import { Terminal } from '../../ui/terminal.ts';
import { addPolicyDiffCommand } from './policy-diff.ts';
import { addPolicyTestCommand } from './policy-test.ts';

interface ShowOptions {
  readonly home: string;
  readonly out?: string;
  readonly json?: boolean;
}

interface ShownModel extends PolicyModel {
  /** The key is the first half of this text's SHA-256. Absent if the text needs a copy that is gone. */
  readonly keyText?: string;
  /** The kept copies, with the model's own file first. */
  readonly files: readonly string[];
}

interface ShownPolicy {
  readonly id: string;
  readonly manifest: string;
  readonly periods: readonly { readonly from: string; readonly until?: string }[];
  readonly models: readonly ShownModel[];
  /** The kept copies of the plugins' files. Absent without plugins. */
  readonly pluginFiles?: readonly string[];
}

export function addPolicyCommand(program: Command): void {
  const policy = program.command('policy');
  addPolicyTestCommand(policy);
  addPolicyDiffCommand(policy);
  policy
    .command('show')
    .description('print the times, models and settings of a policy, and the text whose hash a vote names')
    .argument('[id]', 'id of the policy, or its first 8 or more hex digits; default: the newest policy')
    .requiredOption('--home <folder>', 'home of the validator, or a backup')
    .option(
      '--out <folder>',
      'write the kept copies of its models, cards and plugins to this folder, for pq model score',
    )
    .option('--json', 'print one JSON object')
    .action(show);
}

async function show(id: string | undefined, { home, out, json }: ShowOptions): Promise<void> {
  if (id !== undefined && !/^[0-9a-f]{8,64}$/i.test(id))
    throw new UsageError('POLICY_ID', 'The id of a policy has 8 to 64 hex digits: copy it from pq verify.');
  const folders = [homePaths(home).policies, homePaths(home).givenPolicies];
  const all = folders
    .flatMap((folder) => withPeriods(folder, (periods) => periods.all(id?.toLowerCase() ?? '')) ?? [])
    .sort((a, b) => a.fromMs - b.fromMs);
  const policy = all.at(-1)?.policy;
  if (policy === undefined) {
    requireHome(home);
    const message = `${home} has no ${id === undefined ? 'policy yet: start its validator' : `policy ${id}: name the home of the member that has voted`}.`;
    throw new PqError('POLICY_UNKNOWN', message, { home, id });
  }
  const periods = all.filter((period) => period.policy.id === policy.id);
  const shown = await shownOf(periods, folders, out);
  const { id: _, filesId, models, ...settings } = policy;
  if (json === true) return void process.stdout.write(`${JSON.stringify({ ...shown, ...settings }, null, 2)}\n`);
  const terminal = new Terminal(process.stdout, process.env);
  for (const line of linesOf(shown, settings)) terminal.unwrapped(harmless(line));
}

/** Throws `POLICY_DAMAGED` if the stored policy does not have its id. */
async function shownOf(periods: readonly Period[], folders: readonly string[], out?: string): Promise<ShownPolicy> {
  const { policy } = periods.at(-1)!;
  const manifest = sortedJson(manifestOf(policy));
  if (policy.id !== NO_ID && hash('sha3-256', manifest) !== policy.id) {
    const message = `The stored policy ${policy.id} does not have this id: take its file from a backup.`;
    throw new PqError('POLICY_DAMAGED', message, { id: policy.id });
  }
  const timeOf = (ms: number): string => new Date(ms).toISOString();
  const times = new Map(
    periods.map(({ fromMs, untilMs }) => [
      fromMs,
      { from: timeOf(fromMs), ...(untilMs && { until: timeOf(untilMs) }) },
    ]),
  );
  const models = await Promise.all(policy.models.map((model) => modelOf(model, folders, out)));
  const plugins = await Promise.all(
    (policy.plugins ?? []).map((each) => pluginFilesOf(pluginKeyOf(each), folders, out)),
  );
  const shown = { id: policy.id, manifest, periods: [...times.values()], models };
  return plugins.length === 0 ? shown : { ...shown, pluginFiles: plugins.flat() };
}

async function pluginFilesOf(key: string, folders: readonly string[], out?: string): Promise<string[]> {
  for (const place of folders.map((folder) => join(folder, 'models'))) {
    const copy = await wholeCopyIn(place, key);
    if (copy === undefined) continue;
    return copy.files.map(({ name }) => {
      const kept = join(place, key, 'files', name);
      if (out === undefined) return kept;
      // An import from a higher folder must not lead out of `out`.
      const file = join(out, key, decodeURIComponent(name).replaceAll('..', '__'));
      mkdirSync(dirname(file), { recursive: true });
      replaceFile(file, readFileSync(kept));
      return file;
    });
  }
  return [];
}

async function modelOf(model: PolicyModel, folders: readonly string[], out?: string): Promise<ShownModel> {
  const places = folders.map((folder) => join(folder, 'models'));
  const copies = await Promise.all(places.map((place) => wholeCopyIn(place, model.key)));
  const at = copies.findIndex((copy) => copy !== undefined);
  const { card, sample, files = [] } = copies[at] ?? {};
  // A member of an ensemble may be for every kind, although the ensemble is for one.
  const parts = [model.kind, ANY_KIND]
    .map((kind) => keyPartsOf({ ...model, kind, sample }, card))
    .find((each) => keyOfParts(each) === model.key);
  const kept = files.map(({ name }) => join(places[at]!, model.key, 'files', name));
  return {
    ...model,
    ...(parts && { keyText: sortedJson(parts) }),
    files: out === undefined || kept.length === 0 ? kept : writeCopies(kept, card, join(out, model.key)),
  };
}

/** Returns the new paths. The card goes beside the first file, where every command finds it. */
function writeCopies(files: readonly string[], card: Card | undefined, folder: string): string[] {
  mkdirSync(folder, { recursive: true });
  const copies = files.map((file) => join(folder, basename(file)));
  for (const [i, file] of files.entries()) replaceFile(copies[i]!, readFileSync(file));
  if (card === undefined) return copies;
  const { kind, input, parameters, output, calibration, sha256, facts } = card;
  const remark = { [AUDIT_REMARK]: 'pq policy show has added this entry to its copy of the card.' };
  replaceJsonFile(`${copies[0]}.json`, { kind, input, parameters, output, calibration, sha256, ...facts, ...remark });
  return copies;
}

function questionLines({ model, text, hashed }: Question): string[] {
  return [
    `  asks    ${model}: ${text === '' ? 'no question, because it is a guard model' : JSON.stringify(text)}`,
    ...(hashed === undefined ? [] : [`  hashed  ${hashed}`]),
  ];
}

function linesOf({ id, periods, models, pluginFiles = [], manifest }: ShownPolicy, settings: object): string[] {
  return [
    `policy    ${id}`,
    ...periods.map(({ from, until }) => `in use    from ${from}${until === undefined ? '' : ` until ${until}`}`),
    ...models.flatMap(({ name, kind, sha256, key, keyText, files, question }) => [
      `model     ${name}, for the kind ${kind}`,
      `  sha256  ${sha256}`,
      ...(question === undefined ? [] : questionLines(question)),
      ...(files.length === 0 ? ['  copy    none is kept'] : files.map((file) => `  copy    ${file}`)),
      `  key     ${key}`,
      `  text    ${keyText ?? 'unknown without the copy'}`,
    ]),
    ...pluginFiles.map((file) => `plugin    ${file}`),
    ...Object.entries(settings).map(([name, value]) => `${name.padEnd(8)}  ${JSON.stringify(value)}`),
    id === NO_ID ? 'A validator without models and rules names zeros.' : 'The id is the SHA3-256 of this line:',
    manifest,
  ];
}
