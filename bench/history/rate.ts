/** The highest rate of judged records with the archive and without it. It needs `npm run build`. */
import { resolve } from 'node:path';
import { RecordsClient } from '../consensus/records/load.ts';
import { medianOf } from '../consensus/records/marks.ts';
import { RecordsNetwork } from '../consensus/records/network.ts';
import type { Row } from './rows.ts';

const OPTIONS = { pq: resolve(import.meta.dirname, '../../build/cli/pq.js'), validators: 4, trees: 100 };
const WITHOUT_ARCHIVE = ['--import', new URL('without-archive.ts', import.meta.url).href];
const [WARM_TURNS, TURNS] = [5, 9];
const TURN_SECONDS = 3;
const LEAST_RATIO = 0.85;
const FIRST_RATE = 2000;
/** Each turn offers this much more than was decided in the last one. */
const EXCESS = 1.6;

export async function rateRow(isQuick: boolean): Promise<Row> {
  const rates = await ratesOfRecords(isQuick);
  const ratio = rates.with / rates.without;
  return {
    what: 'highest rate of judged records, with the archive against without',
    measured: `${ratio.toFixed(2)} (${Math.round(rates.with)} against ${Math.round(rates.without)} a second)`,
    goal: `at least ${LEAST_RATIO}`,
    isMet: ratio >= LEAST_RATIO,
  };
}

/** Decisions a second. Two networks get more than they can decide, in turn: steps of a quarter would hide a tenth. */
function ratesOfRecords(isQuick: boolean): Promise<{ readonly with: number; readonly without: number }> {
  return RecordsNetwork.run(OPTIONS, (usual) =>
    RecordsNetwork.run({ ...OPTIONS, nodeFlags: WITHOUT_ARCHIVE }, async (bare) => {
      const clients = [await RecordsClient.connect(usual, 'with'), await RecordsClient.connect(bare, 'without')];
      const rates: number[][] = [[], []];
      for (let turn = isQuick ? TURNS - 1 : -WARM_TURNS, offered = FIRST_RATE; turn < TURNS; turn++) {
        let most = 0;
        for (const [i, client] of clients.entries()) {
          const startMs = performance.now();
          const { approved } = await client.load(offered, TURN_SECONDS);
          const rate = (1000 * approved) / (performance.now() - startMs);
          if (turn >= 0) rates[i]!.push(rate);
          most = Math.max(most, rate);
        }
        offered = Math.max(FIRST_RATE, Math.round(EXCESS * most));
      }
      return { with: medianOf(rates[0]!), without: medianOf(rates[1]!) };
    }),
  );
}
