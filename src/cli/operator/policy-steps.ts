/** The steps of `pq doctor` for a policy that an earlier release has voted by. */
import { existsSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import type { Agent } from '../../agent/agent.ts';
import { isAsked } from '../../agent/modules.ts';
import { strayTestOf } from '../../agent/own-kinds.ts';
import { singleModelsOf } from '../../agent/policy.ts';
import { TreeModel } from '../../agent/tree-model.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { ANY_KIND, judgesOf } from '../../records/proposals.ts';
import { readPolicyFolder } from '../../validator/given-settings.ts';
import { unnotedPartsGone } from '../../validator/policy/sources.ts';
import { addsUp, POLICY_SETTINGS, type Settings } from '../../validator/settings.ts';

const ADDING = POLICY_SETTINGS.filter((name) => addsUp(name) && name !== 'rules');
const TIGHTENED =
  'confidenceThreshold now tightens the thresholds of cards and settings, so fewer records are approved. To vote as before, remove it.';
const DRIFT =
  'A model that has drifted now keeps the others from approving, and single reports no longer count for drift or weights. To measure the models, run pq report --sample with a fair sample.';
const SILENT =
  'No rule or module now approves a record that lacks the fields of the model for every kind. Give that model its own kinds.';
const CATEGORIES =
  'A model now scores a new category if it does so in Python, and gives another spelling of a known one the worse of both scores. Such records can now be approved. To stop them, list the categories as "enum" in a schema.';
const STRAY =
  "A module without kinds now approves only the kinds that the policy names. Give it its kinds, or ['*'] for all.";

export function policySteps({
  agent,
  home,
  settings,
}: {
  readonly agent: Agent;
  readonly home: string;
  readonly settings: Settings;
}): string[] {
  const { policy } = agent;
  const models = agent.models().flatMap(singleModelsOf);
  const voting = policy.modules.filter(({ isCheck }) => !isCheck);
  const approved = [
    ...(policy.rules ?? []).flatMap(({ kind, verdict }) => (verdict === 'approve' ? kind : [])),
    ...voting.flatMap((module) => (isAsked(module, ANY_KIND) ? ANY_KIND : module.kinds!)),
  ];
  const hasSeveral = new Set(policy.models.map(({ kind }) => kind)).size < policy.models.length;
  const own = existsSync(homePaths(home).config) ? readPolicyFolder(home) : {};
  const added = ADDING.filter((name) => own[name] !== undefined && !isDeepStrictEqual(own[name], settings[name]));
  return [
    ...unnotedPartsGone(home, policy, settings).map((text) => `pq start refuses these settings. ${text}`),
    added.length > 0 &&
      `Flags and variables now add to these settings of config.yaml, and no longer replace them: ${added.join(', ')}. Delete the entries that you do not want.`,
    models.some(
      (model) => model instanceof TreeModel && model.library === 'LightGBM' && model.exampleCategories.size > 0,
    ) && CATEGORIES,
    policy.tightens && TIGHTENED,
    (hasSeveral || models.some(({ brier }) => brier !== undefined)) && DRIFT,
    approved.some((kind) => judgesOf(policy.models, kind).some((model) => model.kind === ANY_KIND)) && SILENT,
    voting.some(({ kinds }) => kinds === null) && strayTestOf(policy)('an-unnamed-kind') && STRAY,
  ].filter((step) => typeof step === 'string');
}
