import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { Agent } from '../../../src/index.ts';
import { startTestNetwork } from '../../../src/testing.ts';
import { temporaryDirectory } from '../../node/temporary.ts';

const WINDOWS = { kind: 'card', windows: { n: { by: 'customer', over: '1h', value: 'count' } } };
const SOON = { timeout: 30_000 };
const card = (name) => ({ kind: 'card', data: { customer: 'Ada', name } });

// A window of all members also counts a record at its commit. A window of one member depends on the recount alone.
test.each([
  [2, 'all members', {}, 1],
  [3, 'all members', {}, 1],
  [2, 'one member', { from: 'own' }, 0],
  [3, 'one member', { from: 'own' }, 0],
])(
  'under rules %i, an undecided record still counts in a window of %s after its voter has restarted',
  async (consensus, _, more, sender) => {
    const file = join(temporaryDirectory(), 'windows.json');
    writeFileSync(file, JSON.stringify({ ...WINDOWS, windows: { n: { ...WINDOWS.windows.n, ...more } } }));
    const release = Promise.withResolvers();
    const counts = [];
    function agent(validator) {
      const made = new Agent();
      made.configure({ timeoutPhase: 30_000 });
      async function judge({ data }) {
        if (validator === 0) counts.push([data.name, data.n]);
        else if (data.name === 'open') await release.promise;
        return { verdict: 'approve', weight: 1 };
      }
      made.addModule('slow', judge, ['card'], { windows: ['n'] });
      made.addModule('fast', () => ({ verdict: 'approve', weight: 1 }), ['note'], { windows: [] });
      return made;
    }
    const network = await startTestNetwork({ agent, consensus, windows: [file], openMs: 60_000, log: () => {} });
    onTestFinished(() => network.stop());
    onTestFinished(release.resolve);
    const open = network.node(sender).propose(card('open'));
    await expect.poll(() => counts, SOON).toEqual([['open', 1]]);
    // Once this note is decided, the vote on the open record has been cast. Another card would wait behind the open one.
    await network.node(0).propose({ kind: 'note', data: {} });
    await network.stop(0);
    await network.restart(0);
    const after = network.node(0).propose(card('after'));
    await expect.poll(() => counts.length, SOON).toBe(2);
    release.resolve();
    await Promise.all([open, after]);
    expect(counts).toEqual([
      ['open', 1],
      ['after', 2],
    ]);
  },
  120_000,
);

test('a member that was down for longer than "late" does not report the decided records as late', async () => {
  const file = join(temporaryDirectory(), 'windows.json');
  writeFileSync(file, JSON.stringify({ ...WINDOWS, time: 'time', late: '10s' }));
  function agent() {
    const made = new Agent();
    made.addModule('all', () => ({ verdict: 'approve', weight: 1 }), ['card'], { windows: [] });
    return made;
  }
  const network = await startTestNetwork({ agent, api: true, windows: [file], log: () => {} });
  onTestFinished(() => network.stop());
  await network.stop(3);
  const time = new Date().toISOString();
  await network.node(0).propose({ kind: 'card', data: { customer: 'Ada', time } });
  await sleep(11_000);
  await network.restart(3);
  // Only this record, which is late indeed, is counted.
  await network.node(3).propose({ kind: 'card', data: { customer: 'Bo', time } });
  expect(await (await fetch(`${network.node(3).api}/metrics`)).text()).toMatch(/window_gaps_total.*"late".* 1$/m);
}, 120_000);
