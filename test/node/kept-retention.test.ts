import { expect, onTestFinished, test } from 'vitest';
import { firstTerms } from '../../src/app/terms.ts';
import { KeptRetention } from '../../src/node/kept-retention.ts';
import { FORMAT } from '../../src/store/format.ts';
import { openStore } from '../../src/store/store.ts';
import { temporaryDirectory } from './temporary.ts';

const DAY = 86_400_000;
const keeping = (days) => ({ records: { keepBodiesMs: days * DAY } });
const FIRST = firstTerms({ application: { name: 'modules', state: keeping(30) } });
const amended = (count, days) => ({ ...FIRST, count, state: keeping(days) });

async function storeIn(folder) {
  const store = await openStore(folder);
  onTestFinished(() => store.close());
  return store;
}

test('a start that replays earlier terms deletes by the newest ones', async () => {
  const folder = temporaryDirectory();
  const before = await openStore(folder);
  const running = new KeptRetention(before, FIRST);
  for (const terms of [amended(1, 60), amended(2, 120)]) running.note(terms);
  await before.sync();
  await before.close();

  const restarted = new KeptRetention(await storeIn(folder), FIRST);
  for (const terms of [FIRST, amended(1, 60), amended(2, 120)]) {
    restarted.note(terms);
    expect(restarted.bodiesUpToMs(500 * DAY)).toBe(380 * DAY);
  }
  restarted.note(amended(3, 30));
  expect(restarted.keepMs()).toBe(30 * DAY);
});

test('the store keeps its format until the first part of an amendment is approved', async () => {
  const store = await storeIn(temporaryDirectory());
  const retention = new KeptRetention(store, FIRST);
  retention.note({ ...FIRST });
  expect([...store.getMeta('format')]).toEqual([FORMAT]);
  retention.note({ ...FIRST, parts: ['20'] });
  expect([...store.getMeta('format')]).toEqual([FORMAT + 128]);
});
