/** Names every file of a home that is not in its encoding. A start ends at the first one, and cannot see behind an unreadable config.yaml. */
import { readFileSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { likelyCompanionsOf, modelFileOf } from '../../agent/card-paths.ts';
import { treeFormOf } from '../../agent/trees/forms.ts';
import { isPqError } from '../../common/errors.ts';
import { storedText } from '../../common/stored-text.ts';
import { binaryFormatOf, type Decoding } from '../../common/text.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { textOf } from '../../tables/encoding.ts';
import { STREAMED } from '../../tables/limits.ts';
import { LIST_DECODING } from '../../tables/list-file.ts';
import { openSource } from '../../tables/source.ts';
import { givenSettings } from '../../validator/given-settings.ts';
import { sourcesOfList } from '../../validator/policy/rule-settings.ts';
import { filesNamedIn } from '../../validator/setting-files.ts';
import { modelPathsOf, parseSettings, picked, type Settings } from '../../validator/settings.ts';
import type { CheckResult } from '../commands/operator/doctor.ts';
import { LEARN_ENCODING } from '../learning/member.ts';

type TextFile = Decoding & { readonly file: string };

/** Leaves out the files that a result of `known` names already. */
export async function examineText(
  home: string,
  options: Readonly<Record<string, unknown>>,
  known: readonly CheckResult[],
): Promise<CheckResult[]> {
  const { genesis, entry, approvals, clients } = homePaths(home);
  const files: TextFile[] = [genesis, entry, approvals, clients].map((file) => ({ file }));
  const readAnyhow = (file: string): string => {
    files.push({ file });
    return storedText(readFileSync(file)) ?? '';
  };
  try {
    files.push(...(await textFilesOf(parseSettings(givenSettings(home, options, process.env, { read: readAnyhow })))));
  } catch (error) {
    // Wrong settings have a result of their own.
    if (!(error instanceof Error && 'code' in error)) throw error;
  }
  const results = [...known];
  for (const each of files) {
    const isNamed = results.some(({ mend }) =>
      [each.file, resolve(each.file)].some((path) => mend?.includes(`${path} is not `)),
    );
    const mend = isNamed ? undefined : await problemOf(each);
    if (mend !== undefined) results.push({ about: 'encoding', mend });
  }
  return results.slice(known.length);
}

async function textFilesOf(settings: Settings): Promise<TextFile[]> {
  const { lists = {}, tests = {}, learn, learnEncoding } = settings;
  const paths = filesNamedIn(picked(settings, 'schemas', 'windows', 'masks', 'apiTokenFile', 'checkpoint'));
  const files: TextFile[] = [
    ...paths.map(({ path }) => ({ file: path })),
    ...Object.values(lists).flatMap((list) => sourcesOfList(list).files.map((file) => ({ ...file, ...LIST_DECODING }))),
    ...Object.values(tests).map((file) => ({ file, encodingSetting: null })),
    ...(learn === undefined ? [] : [{ file: learn, encoding: learnEncoding, encodingSetting: LEARN_ENCODING }]),
  ];
  for (const model of modelPathsOf(settings).map(modelFileOf)) {
    const form = await treeFormOf(model);
    const isText = form === undefined ? model.endsWith('.json') : form !== 'ubjson';
    const companions = likelyCompanionsOf(model).filter((file) => /\.(?:json|csv)$/.test(file));
    files.push(...[...(isText ? [model] : []), ...companions].map((file) => ({ file })));
  }
  return files;
}

/** Other checks name a file that is missing or damaged. */
async function problemOf({ file, ...decoding }: TextFile): Promise<string | undefined> {
  try {
    if (!statSync(file).isFile()) return undefined;
    const source = await openSource(resolve(file), STREAMED);
    if (binaryFormatOf(source.head) === null) for await (const _ of textOf(source, decoding)());
  } catch (error) {
    if (isPqError(error, 'FILE_TEXT')) return error.message;
    if (!(error instanceof Error && 'code' in error)) throw error;
  }
  return undefined;
}
