import { expect, test } from 'vitest';
import { PeerRows } from '../../../src/node/archive/peer-rows.ts';
import { cursorIn } from '../../../src/node/archive/segment.ts';

const ROWS = 200;

/** Reads from a peer that sends one row in each answer. `msFor` gives the time of an answer. */
async function download(bodyBytes, msFor, count = ROWS) {
  const entries = Array.from({ length: count }, (_, i) => Buffer.alloc(256, i));
  const result = { rows: 0, failures: 0, ms: 0 };
  const peers = {
    failuresOf: () => 0,
    failed: () => result.failures++,
    ask() {
      result.ms += msFor(result.rows);
      return [{ entry: entries[result.rows], body: new Uint8Array(bodyBytes) }];
    },
  };
  const context = { clock: { now: () => result.ms }, jobs: { pause() {} } };
  const rows = new PeerRows(context, peers, { peer: 1, stake: 1 }, Infinity, 4);
  while (result.rows < count && (await rows.from(cursorIn(entries[result.rows])))) result.rows++;
  return result;
}

test.each([20, 1])('a peer that sends large records at %i Mbit/s is not blamed', async (mbits) => {
  expect(await download(900_000, () => 7200 / mbits)).toMatchObject({ rows: ROWS, failures: 0 });
});

test.each([0, 8000, 900_000])(
  'a peer that needs nine seconds for each %i bytes is given up within a minute',
  async (bytes) => {
    const { failures, ms } = await download(bytes, () => 9000);
    expect(failures).toBe(1);
    expect(ms).toBeLessThan(60_000);
  },
);

test('a fast peer saves up no time for a later stall', async () => {
  expect(await download(100_000, (row) => (row < 100 ? 0 : 9000))).toMatchObject({ rows: 102, failures: 1 });
});

test('a liar that pads its rows is given up after half an hour', async () => {
  const { failures, ms } = await download(1_000_000, () => 8000, 250);
  expect(failures).toBe(1);
  expect(ms).toBeLessThan(31 * 60_000);
});
