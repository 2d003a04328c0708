/** The one way from settings to an agent that judges by them: for a start, the doctor, tests, a rehearsal, a diff and a test network. */
import { existsSync } from 'node:fs';
import { basename } from 'node:path';
import { VOTE_SETTINGS } from '../../agent/config.ts';
import { PqError } from '../../common/errors.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { type KnownTerms, knownTerms } from '../../home/known-terms.ts';
import { checkMasks } from '../../home/mask-notes.ts';
import { replaceAdvice } from '../../home/policy-note.ts';
import { openModelFile } from '../../member/learning/learned-model.ts';
import { lastPolicyIn } from '../../member/policies/periods.ts';
import type { Problem } from '../../node/problem.ts';
import { requireOpenInputs } from '../../records/mask-check.ts';
import { requireKeptFor } from '../../records/windows/window-set.ts';
import { Agent } from '../agent.ts';
import { Checks } from '../checks.ts';
import { Plugins } from '../plugins/plugins.ts';
import type { PreflightConfig } from '../preflight.ts';
import { loadingOf, picked } from '../settings.ts';
import { keepMsOf } from '../unworkable-settings.ts';
import { listsHeldIn } from './held-lists.ts';
import { hasSharedSecret } from './masks.ts';
import { loadPolicy } from './policy.ts';
import { requireSameInputs, requireWholeLists } from './policy-change.ts';
import { openReviews } from './review-models.ts';
import { rulebookOf, rulesText } from './rules.ts';
import { lastPolicyOf } from './tests.ts';
import { doubleThresholdsIn, requireFreshThresholds } from './thresholds.ts';

interface Equipment extends Pick<PreflightConfig, 'settings' | 'genesis' | 'agent' | 'log'> {
  readonly home?: string;
  /** Default: the newest terms that the home knows. */
  readonly terms?: KnownTerms | undefined;
  /** True for settings that need not fit together, because the caller uses one kind of them, and checks that itself. */
  readonly isPart?: boolean;
}

type PolicySource = Pick<Equipment, 'settings' | 'genesis' | 'terms' | 'isPart'>;

export interface OpenPolicy extends PolicySource {
  readonly agent: Agent;
  /** The id that a validator has with these settings. Undefined if it depends on a secret, because none is read. */
  readonly id: string | undefined;
  /** The slow models of reviews, by kind. */
  readonly reviewers: ReadonlyMap<string, Agent>;
  readonly warnings: readonly Problem[];
}

/** Opens a policy as a start does, but without a home or a node. Its models and plugins are closed when `work` has ended. */
export async function withPolicy<Result>(
  source: PolicySource & {
    readonly opensReviews?: boolean;
    readonly willVote?: boolean;
    readonly choosesThresholds?: boolean;
  },
  work: (policy: OpenPolicy) => Promise<Result>,
): Promise<Result> {
  const config = { ...source, agent: new Agent(), reviewers: new Map<string, Agent>(), log: (): void => undefined };
  const plugins = new Plugins();
  const checks = new Checks();
  checks.willVote = source.willVote ?? true;
  checks.choosesThresholds = source.choosesThresholds ?? false;
  try {
    await plugins.load(source.settings.plugins, config.agent);
    await equipAgent(config, checks);
    if (source.opensReviews) await openReviews(config, checks);
    const id = Object.values(source.settings.masks ?? {}).some(hasSharedSecret) ? undefined : config.agent.policy.id;
    return await work({ ...config, id, warnings: checks.problems });
  } finally {
    await Promise.all([config.agent, plugins, ...config.reviewers.values()].map((each) => each.close()));
  }
}

/** Gives the agent the policy of the settings. Without a home, masks get throwaway secrets, and no earlier policy counts. */
export async function equipAgent(
  { home, settings, genesis, agent, log, isPart, terms = genesis && knownTerms(genesis, home) }: Equipment,
  checks: Checks,
): Promise<void> {
  const errors = checks.errors;
  const options = loadingOf(settings);
  agent.configure(picked(settings, ...VOTE_SETTINGS, 'timeoutPhase', 'maxProposalsPerSec'));
  for (const path of settings.models ?? []) {
    await checks.run(`model ${path}`, async () => {
      // A rehearsal opens many parts at once, so their models share one process.
      const model = await (isPart ? openModelFile(path, options) : agent.loadModel(path, options));
      if (isPart) agent.addModel(model);
      const { kind, sha256 } = model;
      const file = basename(path);
      const message = `${file} judges records of kind ${kind}.`;
      log({ level: 'info', code: 'MODEL', message, data: { file, kind, sha256 } });
    });
  }
  for (const path of settings.shadowModels ?? [])
    await checks.run(`model ${path}`, () => agent.addShadowModel(path, options));
  const policy = await loadPolicy(
    { ...settings, ...picked(agent.config, 'combine') },
    genesis,
    checks,
    home === undefined ? 'throwaway' : 'files',
    terms,
  );
  const { windows, rulebook, schemas, checkWith } = policy;
  agent.use(policy);
  const before = home !== undefined && settings.tests ? lastPolicyOf(home) : undefined;
  if (before?.lists?.some(({ earlier }) => earlier))
    agent.use({ rulebook: await rulebookOf(rulebook.rules, listsHeldIn(home!, before, rulebook), policy) });
  agent.usePooledKinds((kind) => genesis?.application.decide?.[kind] === 'pooled');
  const { reserved } = agent.readers.policy;
  const named = [...Object.keys({ ...settings.review, ...settings.forests }), ...rulebook.kinds, ...schemas.keys()];
  const state = [...named, ...windows.map(({ kind }) => kind)].find((kind) => reserved?.has(kind));
  if (state) throw new PqError('APP_INVALID', `Only the replica may judge ${state}: take it out of the settings.`);
  if (home !== undefined && agent.readers.hasMasks) await checks.run('masks', () => checkMasks(home, schemas));
  if (rulebook.rules.length > 0)
    log({ level: 'info', code: 'RULES', message: `This validator has ${rulesText(rulebook)}.` });
  // A part that could not be loaded would look like a misfit.
  if (checks.errors > errors) return;
  if (isPart) return policy.requireLimits(agent.policy.modules);
  await checks.run('fields of records', () => checkWith(agent.models(), agent.policy.modules));
  checks.refuse('POLICY_IGNORED', 'thresholds', doubleThresholdsIn(agent.policy));
  for (const shadow of agent.shadowModels())
    await checks.run('shadow models', () => requireOpenInputs([shadow], { schemas, windows }));
  // A running node warns of a window that is too long for the terms that it has reached.
  const strict = terms?.isStrict ? terms : undefined;
  if (windows.length > 0)
    await checks.run('windows', () => requireKeptFor(windows, keepMsOf(settings, strict), keepMsOf({}, strict)));
  if (home === undefined) return;
  await checks.run('changes of the policy', () => {
    const last = lastPolicyIn(homePaths(home).policies);
    agent.requireWindows(last?.windows ?? []);
    if (last === undefined) return;
    requireWholeLists(last, rulebook, settings);
    const override = replaceAdvice(home, [last.windows, windows], settings.replacePolicy);
    if (override !== undefined) requireSameInputs(last, agent, ` If the model fits the new one too, ${override}.`);
    const advice = replaceAdvice(home, [last.filesId, agent.policy.filesId], settings.replacePolicy);
    if (existsSync(homePaths(home).keystore) && advice !== undefined)
      requireFreshThresholds(home, last, agent.policy, ` If they fit the new models too, ${advice}.`);
  });
}
