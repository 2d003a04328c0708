import { hash } from 'node:crypto';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createGenesis, NeuralModel, validatorEntry } from '../../src/index.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { BREAKS } from './breaks.ts';
import { DEFAULTS } from './defaults.ts';
import { filesOf, LAST_RELEASE } from './release.ts';

const released = filesOf(LAST_RELEASE).json('defaults.json');

/** The paths of the released values that differ now. An object may gain entries, but a list keeps its length. */
function changedPaths(before, now, path) {
  if (typeof before !== 'object' || before === null) return before === now ? [] : [path];
  if (Array.isArray(before) && before.length !== now?.length) return [path];
  return Object.entries(before).flatMap(([name, value]) => changedPaths(value, now?.[name], `${path}/${name}`));
}

test.for(Object.keys(released))(
  'the defaults of %s are those of the last release, except for the listed breaks',
  async (name) => {
    const before = process.cwd();
    process.chdir(temporaryDirectory());
    onTestFinished(() => process.chdir(before));
    const listed = BREAKS.flatMap(({ defaults = [] }) => defaults).filter((path) => path.startsWith(`${name}/`));
    expect(changedPaths(released[name], await DEFAULTS[name](), name).sort()).toEqual(listed.sort());
  },
);

test('NeuralModel.untrained keeps the genesis documents of its options, and warns where the layers do not fit', () => {
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  const validators = [validatorEntry(new Uint8Array(32).fill(1), { name: 'alice' })];
  const hashOf = (genesis) => hash('sha256', JSON.stringify(genesis)).slice(0, 16);
  for (const { models, earlier, later } of filesOf('4aeb16b5').json('layers.json')) {
    warn.mockClear();
    const sharedModels = models.map((options) => NeuralModel.untrained(options));
    const genesis = createGenesis({ chainName: 'orders', timeMs: 1e12, validators, sharedModels });
    const found = { given: hashOf(genesis), warnings: warn.mock.calls.length };
    expect(found, JSON.stringify(models)).toEqual({ given: later ?? earlier, warnings: later ? 0 : 1 });
  }
});
