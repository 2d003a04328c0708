import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { VERDICT, verdictOf } from '../../src/agent/opinion.ts';
import { verdictBy } from '../../src/agent/thresholds.ts';
import { givenSettings, rulesFileWarnings } from '../../src/cli/operator/settings.ts';
import { entryFor } from '../../src/records/proposals.ts';
import { parseSettings } from '../../src/validator/settings.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const pair = (approveBelow, rejectAbove = 0.9) => ({ approveBelow, rejectAbove });

function joined(home, ofHome, ofFile, ofOptions = {}) {
  const file = join(home, 'agreed.yaml');
  writeFileSync(join(home, 'config.yaml'), JSON.stringify(ofHome));
  writeFileSync(file, JSON.stringify({ rules: {}, ...ofFile }));
  const options = Object.fromEntries(Object.entries(ofOptions).map(([name, value]) => [name, [JSON.stringify(value)]]));
  const given = givenSettings(home, { rules: [file], ...options }, {});
  return { ...parseSettings(given), warnings: rulesFileWarnings(given, home) };
}

function verdict({ thresholds = {}, confidenceThreshold = 0.7 }, kind, p) {
  const stated = entryFor(thresholds, kind);
  return stated === undefined ? verdictOf(p, confidenceThreshold) : verdictBy(p, stated);
}

test('nothing is approved that the thresholds of release 0.8.0 or 0.9.0 stopped', () => {
  const home = temporaryDirectory();
  const share = (min, max) => fc.integer({ min, max }).map((percent) => percent / 100);
  const pairs = fc.tuple(share(0, 100), share(0, 100)).map((both) => pair(Math.min(...both), Math.max(...both)));
  const thresholds = fc.dictionary(fc.constantFrom('loan', 'card', '*'), pairs, { noNullPrototype: true });
  const settings = fc.record({ thresholds, confidenceThreshold: share(51, 99) }, { requiredKeys: [] });
  const property = fc.property(settings, settings, settings, (ofHome, ofFile, ofOptions) => {
    const now = joined(home, ofHome, ofFile, ofOptions);
    const of080 = { ...ofHome, ...ofOptions };
    const of090 = {
      thresholds: ofOptions.thresholds
        ? { ...ofFile.thresholds, ...ofOptions.thresholds }
        : { ...ofHome.thresholds, ...ofFile.thresholds },
      confidenceThreshold: ofOptions.confidenceThreshold ?? ofFile.confidenceThreshold ?? ofHome.confidenceThreshold,
    };
    for (const kind of ['loan', 'card', 'order']) {
      // Where the member states nothing itself, the file's thresholds count alone.
      const isStated = of080.confidenceThreshold !== undefined || entryFor(of080.thresholds ?? {}, kind) !== undefined;
      for (let p = 0.005; p < 1; p += 0.01) {
        const earlier = [of090, ...(isStated ? [of080] : [])].map((each) => verdict(each, kind, p));
        const isApproved = earlier.every((each) => each === VERDICT.APPROVE);
        if ((verdict(now, kind, p) === VERDICT.APPROVE) !== isApproved) throw new Error(`${kind} at ${p}`);
      }
    }
  });
  expect(() => fc.assert(property, { seed: 1, numRuns: 300 })).not.toThrow();
});

test.each([
  [{ thresholds: { loan: pair(0.1), card: pair(0.1) } }, { thresholds: { loan: pair(0.3) } }, 'thresholds for loan,'],
  [{ thresholds: { loan: pair(0.3) } }, { thresholds: { loan: pair(0.1) } }, 'thresholds for loan,'],
  [{ confidenceThreshold: 0.9 }, { thresholds: { loan: pair(0.3), card: pair(0.05) } }, 'thresholds for loan,'],
  [{ confidenceThreshold: 0.9 }, { confidenceThreshold: 0.6 }, 'differ in confidenceThreshold'],
  [{ thresholds: { loan: pair(0.1) } }, { thresholds: { loan: pair(0.1), card: pair(0.3) } }, undefined],
  [{ confidenceThreshold: 0.9 }, { confidenceThreshold: 0.9 }, undefined],
])('the home %j and the file %j get the warning %j', (ofHome, ofFile, part) => {
  const { warnings } = joined(temporaryDirectory(), ofHome, ofFile);
  expect(warnings).toEqual(part === undefined ? [] : [expect.stringContaining(part)]);
});

test('the lower threshold of each pair counts', () => {
  const sets = [{ thresholds: { loan: pair(0.1, 0.8) } }, { thresholds: { loan: pair(0.2, 0.5) } }];
  expect(joined(temporaryDirectory(), ...sets).thresholds.loan).toEqual(pair(0.1, 0.5));
});
