/**
 * Runs one law on drawn policies, each with 24 records. Law 10 runs the real commands, in the part `system`. For a longer search, set
 * `LAW_POLICIES=2000` and `PROPERTY_SEED=random`, and run `npm test -- test/laws/parts test/laws/records`.
 */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { draws, IS_FULL_RUN } from '../support/seeds.ts';
import { code, policy, records } from './policies.ts';

const POLICIES = Number(process.env.LAW_POLICIES || draws({ gate: 15, all: 100 }));
/** A law must meet so many records on which it could fail. */
const LEAST_COMPARISONS = 50;

export const SEVERITY = { approve: 0, abstain: 1, reject: 2 };

/**
 * `check` calls `holds(isTrue, facts, exception)` wherever the law could fail. A breach needs one of the law's `exceptions`. With the usual
 * seed, each of these must have a breach too: otherwise the manual states a needless exception, or the generator is too weak to find one.
 */
export function law(title, exceptions, check) {
  test(title, { timeout: 6000 * Math.max(100, POLICIES) }, async () => {
    const unused = new Set(exceptions);
    let comparisons = 0;
    const holds = (isTrue, facts, exception) => {
      if (!exception) comparisons++;
      if (isTrue) return;
      if (!exceptions.includes(exception)) throw new Error(`The law is broken: ${JSON.stringify(facts)}`);
      unused.delete(exception);
    };
    const drawn = fc.record({ policy, records: fc.noShrink(records), extra: code, turn: fc.noShrink(fc.nat(999)) });
    const property = fc.property(drawn, (each) => check(each, holds));
    const onAllRunsComplete = ({ failed, counterexample, errorInstance, seed }) => {
      if (!failed) return;
      const shown = JSON.stringify({ ...counterexample[0], records: undefined });
      throw new Error(`${errorInstance.message}\nSeed ${seed} drew ${shown}`, { cause: errorInstance });
    };
    const plugins = [fc.unbiased(), () => ({ onAllRunsComplete })];
    await fc.assert(property, { numRuns: POLICIES, noDefaultPlugins: true, plugins });
    if (process.env.PROPERTY_SEED || !IS_FULL_RUN) return;
    expect(comparisons).toBeGreaterThanOrEqual(LEAST_COMPARISONS);
    expect([...unused].join()).toBe('');
  });
}

/** The models that judge the policy's kind. */
export function judgesOf({ models }) {
  return models.some(({ isGeneral }) => !isGeneral) ? models.filter(({ isGeneral }) => !isGeneral) : models;
}

export const askedCode = (drawn) => drawn.code.filter(({ kinds }) => kinds !== 'loan');
