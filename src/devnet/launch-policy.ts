/** The policy of a test network. Its nodes log to files, so `pq testnet start` loads it too, and shows its errors and warnings. */

import { isFolder } from '../agent/card-paths.ts';
import { runTests } from '../agent/policy-tests/run.ts';
import { UsageError } from '../common/errors.ts';
import type { Genesis } from '../protocol/committee/genesis.ts';
import { ANY_KIND, DEFAULT_KIND } from '../records/proposals.ts';
import { withPolicy } from '../validator/policy/equip.ts';
import type { PolicyFlags } from '../validator/policy/flags.ts';
import { namedRules } from '../validator/policy/rule-settings.ts';
import { faultsText } from '../validator/policy/tests.ts';
import type { Settings } from '../validator/settings.ts';
import { shippedModel } from './launch.ts';
import { settingsOfNode } from './testnet-layout.ts';

export interface LaunchPolicy {
  /** The first kind that the user's policy names. Undefined if the user gave no policy. */
  readonly kind: string | undefined;
  /** The first kind that is reviewed. */
  readonly review: string | undefined;
  readonly warnings: readonly string[];
  /** The number of tests that have passed. */
  readonly passed: number;
}

/** The shipped models judge every kind. So no rule or plugin could approve beside them, and they could approve a text that a folder's model has not found. */
export function hasShippedModel(flags: PolicyFlags, { rules = {}, models = [], plugins = [] }: Settings): boolean {
  const approves = plugins.length > 0 || namedRules(rules).some(({ verdict }) => verdict === 'approve');
  return (flags.policy ?? flags.members) === undefined && !approves && !models.some(isFolder);
}

/** `index` counts from 0. Throws `TESTS_FAILED`, `MODEL_SILENT`, and the errors of the policy's files. */
export function checkedPolicy(flags: PolicyFlags, index: number, genesis: Genesis): Promise<LaunchPolicy> {
  const own = settingsOfNode(flags, index);
  if (own.models === undefined && own.reject !== undefined)
    throw new UsageError('MODEL_CLASSES', '--reject names the classes of a model: give --model too.');
  const isNeeded = hasShippedModel(flags, own) && (own.rules ?? own.limits ?? own.windows ?? own.schemas) !== undefined;
  const shipped = isNeeded ? [shippedModel(index + 1)] : [];
  const settings = { ...own, models: [...shipped, ...(own.models ?? [])] };
  return withPolicy({ settings, genesis, opensReviews: true }, async ({ agent, warnings }) => {
    if (flags.policy !== undefined && agent.isIdle && settings.forests === undefined)
      throw new UsageError('MODEL_SILENT', `The config.yaml of ${flags.policy} has no model, rule or plugin: add one.`);
    const results = await runTests(agent.twin(), settings.tests ?? {});
    const faults = faultsText(results);
    // An outage of a model's server neither passes nor fails a test.
    if (results.some(({ state }) => state === 'failed' || state === 'approved')) {
      const message = `No node was started: mend the policy of ${flags.policy}, or its tests. ${faults}`;
      throw new UsageError('TESTS_FAILED', message);
    }
    const { rulebook, windows, schemas } = agent.parts;
    const models = agent.models().filter(({ name }) => !shipped.includes(name));
    const moduleKinds = agent.policy.modules.flatMap(({ kinds }) => kinds ?? []).filter((kind) => kind !== ANY_KIND);
    const kinds = [...models, ...rulebook.rules, ...windows].map(({ kind }) => kind);
    kinds.push(...schemas.keys(), ...moduleKinds, ...Object.keys(settings.forests ?? {}));
    return {
      kind: kinds.length === 0 ? undefined : (kinds.find((each) => each !== ANY_KIND) ?? DEFAULT_KIND),
      review: Object.keys(settings.review ?? {})[0],
      warnings: [...warnings.map(({ message }) => message), ...(faults === '' ? [] : [`warn TESTS_FAILED: ${faults}`])],
      passed: results.filter(({ state }) => state === 'passed').length,
    };
  });
}
