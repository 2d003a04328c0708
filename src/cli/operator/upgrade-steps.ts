/**
 * The steps that `pq doctor` names for a home that an earlier release has run last. Each is about a set-up that still starts, but gets
 * other results. A set-up that no longer starts needs no step here, because the doctor makes the checks of a start.
 */
import { existsSync } from 'node:fs';
import { sharedModelsIn } from '../../app/terms.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { shellWord } from '../../format.ts';
import { knownTerms } from '../../home/known-terms.ts';
import { NO_GRADIENTS } from '../../member/learning/learner.ts';
import type { Genesis } from '../../protocol/committee/genesis.ts';
import type { Agent } from '../../validator/agent.ts';
import type { Settings } from '../../validator/settings.ts';
import { limitSteps } from './limit-steps.ts';
import { listSteps } from './list-steps.ts';
import { modelSteps } from './model-steps.ts';
import { awaitsUpgrade } from './running.ts';

export interface LoadedHome {
  readonly home: string;
  readonly settings: Settings;
  readonly genesis: Genesis | undefined;
  /** Has the parts of the policy that could be loaded. */
  readonly agent: Agent;
}

function tokenStep({ home, settings: { clientAuth, apiTokenFile, openApi } }: LoadedHome): string[] {
  if (clientAuth === 'required' || existsSync(homePaths(home).clients)) return [];
  if (apiTokenFile !== undefined)
    return clientAuth === 'auto'
      ? []
      : [`The QZMQ port will ask for a token too. Give its clients the one in ${apiTokenFile}.`];
  if (openApi) return [];
  return [
    `Both ports will ask for a token. Commands with --home need nothing. Give each other program its own: pq clients add NAME --role propose,read --home ${shellWord(home)}. Prometheus needs only the role metrics, and the page only read. The running validator asks for tokens as soon as the first one exists, so be ready to give them out. If a proxy on this machine checks the API's callers, set PQ_OPEN_API=true instead.`,
  ];
}

function gradientStep({ home, settings: { privacy, plainGradients }, genesis }: LoadedHome): string[] {
  if (privacy || plainGradients || !genesis || sharedModelsIn(knownTerms(genesis, home)).length === 0) return [];
  const notice =
    'With privacy, the log will show PRIVACY_BUDGET_UNKNOWN once. Earlier gradients had no budget, so epsilon limits only what later ones reveal.';
  return [`${NO_GRADIENTS.replace('sends', 'will send')} ${notice}`];
}

/** Each gives its messages: what changes for this home, and what to do. */
const STEPS: readonly ((loaded: LoadedHome) => readonly string[])[] = [
  modelSteps,
  tokenStep,
  gradientStep,
  listSteps,
  limitSteps,
];

export function upgradeSteps(loaded: LoadedHome): string[] {
  return awaitsUpgrade(loaded.home) ? STEPS.flatMap((step) => step(loaded)) : [];
}
