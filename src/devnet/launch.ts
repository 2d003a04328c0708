/**
 * Starts validators as processes of this machine: each runs `pq node`, with its output in a file. This folder runs development networks.
 * It may import all that `validator` may, but no command line, and it prints nothing.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, existsSync, mkdirSync, openSync } from 'node:fs';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { requireModelRuntime } from '../agent/runtime.ts';
import { UsageError } from '../common/errors.ts';
import type { ConsensusRules } from '../home/new-genesis.ts';
import { flagOf, variableOf } from '../validator/given-settings.ts';
import { SETTING_NAMES, type SettingName, type SettingOptions } from '../validator/settings.ts';
import type { MemberOptions } from '../validator/teaching.ts';

/**
 * Flags of the runtime for several validators on one machine. The objects of a block live for some rounds. A young generation of 1 MB moves
 * them to the old generation, which only a full collection frees. One of 64 MB stops the validator for 20 ms at each collection. The helper
 * threads of the garbage collector do not help while all cores are busy. Most other flags make V8 refuse the compiled code that comes
 * with Node.js, which slows each start.
 */
export const NODE_FLAGS = ['--min-semi-space-size=8', '--max-semi-space-size=8', '--single-threaded-gc'] as const;

/** Environment of several validators on one machine. Their threads share one heap of `malloc`, which saves 20 MB in each validator. */
export const NODE_ENVIRONMENT = { MALLOC_ARENA_MAX: '1' } as const;

/** Used instead of a model's file. */
export const NO_MODEL = 'none';

/** The number of origin models in models/. Further validators use the same ones again. */
const SHIPPED_MODELS = 4;

/** The flags of `pq node`, and the surroundings of its process. */
export interface NodeLaunch extends Omit<SettingOptions, 'api'>, Pick<MemberOptions, 'learnRounds' | 'lie'> {
  /** Number of the node, from 1. */
  readonly node: number;
  readonly validators: number;
  readonly consensus: ConsensusRules;
  readonly port: number;
  readonly home: string;
  /** Error of its clock, milliseconds. */
  readonly clockOffsetMs?: number;
  /** Port of its API; none without one. */
  readonly api?: number;
  readonly traces?: boolean;
  /** True if its log has no phases, because another process prints them. */
  readonly quiet?: boolean;
  /** Genesis document; default: that of the development network. */
  readonly genesis?: string;
  /** The layout of its test network. The node takes its policy from the flags in it, at its start and at each reload. */
  readonly testnet?: string;
  /** The file for its output. */
  readonly log: string;
  /** Variables that are added to the environment of this process. */
  readonly environment?: Readonly<Record<string, string>>;
}

export interface LaunchOptions {
  /** True: the node continues when this process ends. False: it ends with this process, whatever the reason. */
  readonly detached: boolean;
  /** The `pq` to start. Default: this one. */
  readonly program?: string;
}

/** The main file of `pq`: in the source or in the bundle, depending on where this file is. */
export function mainFile(): string {
  const name = import.meta.url.endsWith('.ts') ? '../cli/main.ts' : '../cli/main.js';
  return fileURLToPath(new URL(name, import.meta.url));
}

/** Arguments of `pq` for this launch. */
function nodeArguments({ log, environment, ...flags }: NodeLaunch): string[] {
  const given = Object.entries(flags).flatMap(([name, values]) =>
    [values].flat().flatMap((value) => {
      const flag = flagOf(name as SettingName);
      if (value === undefined || typeof value === 'boolean') return value ? [flag] : [];
      return [flag, typeof value === 'object' ? JSON.stringify(value) : String(value)];
    }),
  );
  return ['node', ...given];
}

/** Starts one validator; its output is added to the log file. Throws `MODEL_RUNTIME`. */
export function launchNode(launch: NodeLaunch, options: LaunchOptions): ChildProcess {
  // Checked here, where the user sees the error. An error of the child would go to a log file.
  if (launch.models?.some((model) => model.endsWith('.onnx'))) requireModelRuntime();
  mkdirSync(dirname(launch.log), { recursive: true });
  const log = openSync(launch.log, 'a');
  try {
    // The channel closes when this process ends, for whatever reason. Then the node ends too.
    const stdio = options.detached ? (['ignore', log, log] as const) : (['ignore', log, log, 'ipc'] as const);
    return spawn(process.execPath, [...NODE_FLAGS, options.program ?? mainFile(), ...nodeArguments(launch)], {
      detached: options.detached,
      stdio: [...stdio],
      env: { ...NODE_ENVIRONMENT, ...withoutSettings(process.env), NO_COLOR: '1', ...launch.environment },
    });
  } finally {
    closeSync(log);
  }
}

/** The variables of a real validator, such as its ports, are not meant for the nodes of a development network. */
function withoutSettings(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  // A node needs this one to reach the server of a model.
  const unset = SETTING_NAMES.filter((name) => name !== 'plainHttp');
  return { ...environment, ...Object.fromEntries(unset.map((name) => [variableOf(name), undefined])) };
}

/** The shipped model for a validator (from 1). Throws `MODEL_MISSING`. */
export function shippedModel(node: number): string {
  const path = fileURLToPath(new URL(`../../models/origin-${((node - 1) % SHIPPED_MODELS) + 1}.onnx`, import.meta.url));
  if (!existsSync(path))
    throw new UsageError('MODEL_MISSING', `${path} is missing; name a model with --model.`, { path });
  return path;
}
