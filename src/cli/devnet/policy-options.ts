/** The options of `pq testnet start` that give the policy. The network remembers them. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { UsageError } from '../../common/errors.ts';
import { RECORD_KIND_NAME } from '../../protocol/constants.ts';
import type { PolicyFlags } from '../../validator/policy/flags.ts';
import { RULES_FILE_SETTINGS } from '../../validator/settings.ts';
import { collect, filesIn } from '../options.ts';

/** The kind of the sample records. */
export const SAMPLE_KIND = 'order';

export interface PolicyOptions {
  readonly policy?: string;
  readonly rules?: string;
  readonly model: readonly string[];
  readonly member: readonly string[];
  readonly reject?: readonly string[];
  readonly allowOperator?: readonly string[];
  readonly windows: readonly string[];
  readonly plugin: readonly string[];
  readonly schema: readonly string[];
  readonly review?: string | true;
  readonly timeoutPhase?: number;
}

export const SCHEMA_OPTION = [
  '--schema <kind=file>',
  'JSON Schema of a kind, for every node (docs/records.md); may be repeated',
  collect(String),
  [] as readonly string[],
] as const;

/** Each option replaces its last value. A new folder replaces all, and new models replace their classes and operators. Throws `USAGE_KIND`. */
export function nextFlags(last: PolicyFlags, options: PolicyOptions): PolicyFlags {
  const { policy, rules, review } = options;
  const absolute = (files: readonly string[]): string[] => files.map((file) => resolve(file));
  const all = {
    policy: policy && resolve(policy),
    rules: rules && (existsSync(rules) ? resolve(rules) : rules),
    models: absolute(options.model),
    members: options.member.map((files) => absolute(filesIn(files))),
    reject: options.reject,
    allowOperator: options.allowOperator,
    windows: absolute(options.windows),
    plugins: absolute(options.plugin),
    schemas: options.schema.length === 0 ? undefined : schemaFilesOf(options.schema),
    review: review && { [review === true ? SAMPLE_KIND : review]: {} },
    timeoutPhase: options.timeoutPhase,
  };
  const given = Object.fromEntries(Object.entries(all).filter(([, value]) => [value ?? []].flat().length > 0));
  const isNew = (name: keyof typeof all): boolean => name in given && !isDeepStrictEqual(given[name], last[name]);
  if (isNew('policy')) return given;
  const dropped = [
    ...(isNew('models') || isNew('members') ? ['reject', 'allowOperator'] : []),
    // A layout of version 1 may have brought a copy of its file of rules.
    ...(isNew('rules') ? RULES_FILE_SETTINGS.filter((name) => name !== 'schemas') : []),
  ];
  return { ...Object.fromEntries(Object.entries(last).filter(([name]) => !dropped.includes(name))), ...given };
}

/** The setting `schemas`, with absolute paths. Throws `USAGE_KIND`. */
function schemaFilesOf(given: readonly string[]): Record<string, string> {
  const files: Record<string, string> = {};
  for (const text of given) {
    const [, kind = '', file] = /^([^=]*)=(.+)$/s.exec(text) ?? [];
    if (!RECORD_KIND_NAME.test(kind) || Object.hasOwn(files, kind))
      throw new UsageError('USAGE_KIND', 'Give each kind one schema, such as --schema card=card.schema.json.');
    files[kind] = resolve(file!);
  }
  return files;
}
