/** `pq testnet start --member`: each node gets models of its own, and language models get the time that they need. */
import { existsSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { LLMModel } from '../agent/llm/llm-model.ts';
import { UsageError } from '../common/errors.ts';
import { replaceJsonFile } from '../disk/replace-file.ts';
import { openModelFile } from '../member/learning/learned-model.ts';
import { longestTimeoutPhase, openMsFor } from '../node/drive/time-limit.ts';
import { MAX_DEVNET_VALIDATORS } from '../validator/devnet.ts';
import type { PolicyFlags } from '../validator/policy/flags.ts';
import { loadingOf } from '../validator/settings.ts';
import {
  GENESIS_FILE,
  genesisOf,
  hasLayout,
  members,
  readLayout,
  settingsOfNode,
  writeLayout,
} from './testnet-layout.ts';

/** The time of a language model for one record, milliseconds. More would need a voting window that outlasts a record. */
const LANGUAGE_MODEL_MS = 10_000;

interface Sizes {
  readonly validators?: number;
  readonly timeoutPhase?: number;
  readonly openMs?: number;
}

/** The size and the time limit that follow from `--member`. Changes nothing. Throws `USAGE_MEMBERS`, and the errors of the models' files. */
export async function impliedByMembers(flags: PolicyFlags, options: Sizes): Promise<Sizes> {
  const { members: own = [] } = flags;
  const layout = hasLayout() ? readLayout() : undefined;
  if (own.length === 0 || isDeepStrictEqual(own, layout?.flags.members)) return {};
  const { validators = layout?.ports.length ?? Math.min(own.length, MAX_DEVNET_VALIDATORS) } = options;
  if (own.length !== validators || own.some((files) => files.length === 0)) {
    const message = `Give --member FILE once for each of the ${validators} members. Members may have the same file.`;
    throw new UsageError('USAGE_MEMBERS', message, { members: own.length });
  }
  const settings = settingsOfNode({ ...flags, members: [[...new Set(own.flat())]] }, 0);
  if (settings.timeoutPhase !== undefined) return { validators };
  const models = await Promise.all(settings.models!.map((file) => openModelFile(file, loadingOf(settings))));
  if (!models.some((model) => model instanceof LLMModel)) return { validators };
  const { openMs = layout?.openMs ?? openMsFor(LANGUAGE_MODEL_MS) } = options;
  return { validators, timeoutPhase: Math.min(LANGUAGE_MODEL_MS, Math.floor(longestTimeoutPhase(openMs))) };
}

/** Gives a network that has never run, and has the default voting window, one that fits this time limit. */
export function widenWindowFor(timeoutPhase: number): void {
  const layout = readLayout();
  if (layout.openMs !== undefined || members().some(({ launch }) => existsSync(launch.home))) return;
  writeLayout({ ...layout, openMs: openMsFor(timeoutPhase) });
  replaceJsonFile(GENESIS_FILE, genesisOf(readLayout()));
}
