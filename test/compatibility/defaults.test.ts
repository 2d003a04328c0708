import { hash } from 'node:crypto';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createGenesis, NeuralModel, validatorEntry } from '../../src/index.ts';
import { earlierGenesis } from '../../src/protocol/committee/earlier-genesis.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { DEFAULTS } from './defaults.ts';
import { filesOf, LAST_RELEASE, releasesFrom } from './release.ts';

const files = filesOf('4aeb16b5');

test.for(Object.keys(filesOf(LAST_RELEASE).json('defaults.json')))(
  'the defaults of %s are those of each release from 0.6.0 on',
  async (name) => {
    const before = process.cwd();
    process.chdir(temporaryDirectory());
    onTestFinished(() => process.chdir(before));
    const present = await DEFAULTS[name]();
    for (const { version, commit } of releasesFrom('0.6.0')) {
      const released = filesOf(commit).json('defaults.json');
      if (name in released) expect(present, version).toMatchObject(released[name]);
    }
  },
);

test('NeuralModel.untrained gives the documents of releases 0.6.0 and 0.5.0, and warns where 0.6.0 had none', () => {
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  const validators = [validatorEntry(new Uint8Array(32).fill(1), { name: 'alice' })];
  const hashOf = (genesis) => hash('sha256', JSON.stringify(genesis)).slice(0, 16);
  for (const { models, earlier, later } of files.json('layers.json')) {
    warn.mockClear();
    const sharedModels = models.map((options) => NeuralModel.untrained(options));
    const genesis = createGenesis({ chainName: 'orders', timeMs: 1e12, validators, sharedModels });
    const found = {
      given: hashOf(genesis),
      earlier: hashOf(earlierGenesis(genesis) ?? genesis),
      warnings: warn.mock.calls.length,
    };
    expect(found, JSON.stringify(models)).toEqual({ given: later ?? earlier, earlier, warnings: later ? 0 : 1 });
  }
});
