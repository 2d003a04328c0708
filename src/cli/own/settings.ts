/**
 * Settings of `pq start`. Each can be given as an option, as an environment variable `PQ_…`, or in `config.yaml` of the home. The
 * first of these that has it counts. This folder has the commands with which organisations set up and run a network of their own.
 */
import { existsSync } from 'node:fs';
import type { Command } from 'commander';
import { parse, YAMLParseError } from 'yaml';
import { DEFAULT_HISTORY } from '../../node/history/history.ts';
import { homePaths } from '../../node/home.ts';
import { SIGNERS, signerNamed } from '../../node/signer.ts';
import { apiAddress } from '../api-options.ts';
import { UsageError } from '../exit.ts';
import { readTextSync } from '../files.ts';
import { addSpelling, endpoint, integer } from '../options.ts';
import { DEFAULT_RETAIN_BYTES, retainedBytes } from '../retention.ts';
import { decimalMarkNamed } from '../table/options.ts';
import { TIMEOUT_PHASE_OPTION } from '../time-options.ts';

interface Setting {
  /** Purpose, as text for `--help` and the template of config.yaml. */
  readonly what: string;
  readonly example: string;
  readonly parse: (text: string) => unknown;
  readonly isList?: true;
}

const anyText = (text: string): string => text;
const commits = integer('retain', 1, Number.MAX_SAFE_INTEGER);

export const SETTINGS = {
  listen: {
    what: 'address for other validators, and for clients if they have none of their own',
    example: '0.0.0.0:5001',
    parse: endpoint,
  },
  clientListen: {
    what: 'address for clients alone; a firewall can then close the other one to all but members',
    example: '0.0.0.0:6001',
    parse: endpoint,
  },
  advertise: {
    what: 'address that other validators should dial, if it is not in genesis',
    example: 'alice.example:5001',
    parse: endpoint,
  },
  peers: {
    what: 'validators that are not at their addresses in genesis',
    example: 'bob.example:5001',
    parse: endpoint,
    isList: true,
  },
  api: { what: '[HOST:]PORT for programs (docs/api.md)', example: '127.0.0.1:8080', parse: apiAddress },
  apiTokenFile: {
    what: 'file with the token that programs must send; required beyond this machine',
    example: 'api-token',
    parse: anyText,
  },
  apiOrigins: {
    what: 'web pages that may call the API',
    example: 'https://desk.example',
    parse: anyText,
    isList: true,
  },
  models: { what: 'model files, ONNX or JSON (docs/models.md)', example: 'fraud.onnx', parse: anyText, isList: true },
  timeoutPhase: { what: TIMEOUT_PHASE_OPTION[1], example: '5s', parse: TIMEOUT_PHASE_OPTION[2] },
  learn: {
    what: 'table of labelled records to learn from; the gradients that it sends can reveal them (docs/learning.md)',
    example: 'labels.csv',
    parse: anyText,
  },
  learnLabel: { what: 'column with the labels to learn from; default: by its name', example: 'state', parse: anyText },
  learnReject: { what: 'labels of records to reject (docs/files.md)', example: 'late', parse: anyText, isList: true },
  learnApprove: { what: 'labels of records to approve', example: 'paid', parse: anyText, isList: true },
  learnDecimal: {
    what: 'decimal mark of the table to learn from: point or comma',
    example: 'comma',
    parse: decimalMarkNamed,
  },
  learnSheet: { what: 'sheet to learn from, if a workbook has several tables', example: 'Loans', parse: anyText },
  passwordFile: { what: 'file with the password of the keystore', example: '/run/secrets/keystore', parse: anyText },
  signer: { what: `how signatures are made: ${SIGNERS.join(' or ')}`, example: 'openssl', parse: signerNamed },
  retain: {
    what: `commits to keep, or all; default: ${DEFAULT_HISTORY.retain}`,
    example: 'all',
    parse: (text: string) => (text === 'all' ? 'all' : commits(text)),
  },
  retainBytes: {
    what: `disk space for these commits, or all; default: ${DEFAULT_RETAIN_BYTES}, and all if all commits are kept`,
    example: '500G',
    parse: retainedBytes,
  },
} as const satisfies Readonly<Record<string, Setting>>;

export type SettingName = keyof typeof SETTINGS;
const NAMES = Object.keys(SETTINGS) as SettingName[];

type Parsed<Name extends SettingName> = ReturnType<(typeof SETTINGS)[Name]['parse']>;
/** Every setting that was given, parsed. */
export type Settings = {
  readonly [Name in SettingName]?: (typeof SETTINGS)[Name] extends { isList: true }
    ? readonly Parsed<Name>[]
    : Parsed<Name>;
};

/** A setting as text, and where it was given. */
export interface Given {
  readonly name: SettingName;
  readonly values: readonly string[];
  readonly source: string;
}

/** Adds an option for each setting: `--api-token-file` for `apiTokenFile`. */
export function addSettings(command: Command): Command {
  for (const name of NAMES) {
    const { what, ...setting } = SETTINGS[name] as Setting;
    const more = setting.isList === true ? '; may be given several times' : '';
    command.option(`--${dashed(name, '-')} <value>`, `${what}${more}`, (text, before: readonly string[] = []) => [
      ...before,
      text,
    ]);
  }
  return addSpelling(command, '--api-origin <value>', 'api-origins');
}

/** The settings of a home, each from the first source that has it. Throws `CONFIG_FILE`, `CONFIG_UNKNOWN`, `CONFIG_VALUE`. */
export function givenSettings(
  home: string,
  options: Readonly<Record<string, unknown>>,
  environment: Readonly<Record<string, string | undefined>>,
): Given[] {
  const path = homePaths(home).config;
  const file = fromFile(path);
  return NAMES.flatMap((name): Given[] => {
    const option = options[name] as readonly string[] | undefined;
    if (option !== undefined) return [{ name, values: option, source: `--${dashed(name, '-')}` }];
    const variable = `PQ_${dashed(name, '_').toUpperCase()}`;
    const text = environment[variable];
    if (text !== undefined) return [{ name, values: isList(name) ? text.split(',') : [text], source: variable }];
    const values = file.get(name);
    return values === undefined ? [] : [{ name, values, source: path }];
  });
}

/** Parses the settings. Throws `CONFIG_VALUE`, which names the source of an invalid value. */
export function parseSettings(given: readonly Given[]): Settings {
  return Object.fromEntries(
    given.map(({ name, values, source }) => {
      try {
        const parsed = values.map((value) => SETTINGS[name].parse(value));
        return [name, isList(name) ? parsed : parsed.at(-1)];
      } catch (error) {
        const reason = error instanceof Error ? error.message : String(error);
        throw new UsageError('CONFIG_VALUE', `${name} in ${source}: ${reason}`, { name, source }, error);
      }
    }),
  ) as Settings;
}

/** A config.yaml that explains every setting and sets none. */
export function configTemplate(): string {
  const lines = NAMES.map((name) => {
    const { what, example } = SETTINGS[name];
    return `# ${what}\n# ${name}: ${isList(name) ? `[${example}]` : example}\n`;
  });
  const head = [
    '# Settings of this validator. An option of pq start or a variable PQ_… counts before a line here.',
    '# Paths begin at the folder in which you run pq start, not at this file.',
  ];
  return `${head.join('\n')}\n\n${lines.join('\n')}`;
}

function fromFile(path: string): Map<string, readonly string[]> {
  if (!existsSync(path)) return new Map();
  let content: unknown;
  try {
    content = parse(readTextSync(path)) ?? {};
  } catch (error) {
    // The latter for an alias that stands for nothing, such as `*.onnx`.
    if (!(error instanceof YAMLParseError || error instanceof ReferenceError)) throw error;
    throw new UsageError('CONFIG_FILE', `${path} is not YAML: ${error.message.split('\n')[0]}`, { path }, error);
  }
  if (typeof content !== 'object' || content === null || Array.isArray(content)) {
    throw new UsageError('CONFIG_FILE', `${path} must have lines such as "api: 8080".`, { path });
  }
  return new Map(
    Object.entries(content).map(([name, value]) => {
      if (!NAMES.includes(name as SettingName)) refuseUnknown(name, path);
      const values: readonly unknown[] = Array.isArray(value) ? value : [value];
      const isGood = values.every((each) => typeof each === 'string' || typeof each === 'number');
      if (isGood && (isList(name as SettingName) || !Array.isArray(value))) return [name, values.map(String)];
      const expected = isList(name as SettingName) ? 'a list of texts' : 'one text or number';
      throw new UsageError('CONFIG_VALUE', `${name} in ${path} must be ${expected}.`, { name, path });
    }),
  );
}

function refuseUnknown(name: string, path: string): never {
  const plain = (text: string): string =>
    text
      .toLowerCase()
      .replace(/[^a-z]/g, '')
      .replace(/s$/, '');
  const meant = NAMES.find((known) => plain(known) === plain(name));
  const hint = meant === undefined ? `the settings are ${NAMES.join(', ')}` : `write ${meant}`;
  throw new UsageError('CONFIG_UNKNOWN', `${path} has an unknown setting "${name}": ${hint}.`, { name, path });
}

function isList(name: SettingName): boolean {
  return (SETTINGS[name] as Setting).isList === true;
}

function dashed(name: string, dash: string): string {
  return name.replace(/[A-Z]/g, (letter) => dash + letter.toLowerCase());
}
