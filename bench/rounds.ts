/**
 * Measures a validator's CPU time for a round, in committees of several sizes: `npm run bench -- rounds [--quick]`.
 * The load is so light that nearly all time goes to rounds. The sizes take turns, because a machine's speed changes.
 * Each has a warm-up of 600 rounds.
 */
import { parseArgs } from 'node:util';
import { headline, report } from '../src/bench/report.ts';
import { table } from '../src/cli/ui/table.ts';
import { RecordsClient } from './consensus/records/load.ts';
import { RecordsNetwork } from './consensus/records/network.ts';
import { spreadOf } from './figures/spread.ts';
import { THIS_BUILD, wholePolicy } from './pace/setup.ts';

const SIZES = [3, 4, 7, 10];
const RECORDS_PER_SECOND = 10;

const { quick } = parseArgs({ options: { quick: { type: 'boolean' } } }).values;
/** V8 compiles the code during the first rounds, and a larger committee needs longer for them. */
const { warmUpRounds, turns, seconds } = quick
  ? { warmUpRounds: 1, turns: 1, seconds: 2 }
  : { warmUpRounds: 600, turns: 3, seconds: 15 };

interface Committee {
  readonly size: number;
  readonly client: RecordsClient;
  readonly roundsMs: number[];
}

async function measure(committees: readonly Committee[]): Promise<void> {
  for (let turn = 0; turn < turns; turn++) {
    for (const { size, client, roundsMs } of committees) {
      const { cpuUs, approved, rounds } = await client.load(RECORDS_PER_SECOND, seconds);
      roundsMs.push((cpuUs * approved) / 1000 / size / rounds);
    }
  }
  const smallestMs = committees[0]!.roundsMs;
  const rows = committees.map(({ size, roundsMs }) => {
    const ratios = roundsMs.map((ms, turn) => ms / smallestMs[turn]!);
    return [String(size), spreadOf(roundsMs, 1), spreadOf(ratios, 2)];
  });
  console.log(table(['validators', 'CPU ms a round', `against ${SIZES[0]}`], rows).join('\n'));
  console.log(headline(report([])));
}

/** Starts the remaining networks one after another, and measures when all run. */
async function startAfter(started: readonly Committee[]): Promise<void> {
  const size = SIZES[started.length];
  if (size === undefined) return measure(started);
  await RecordsNetwork.run(wholePolicy(THIS_BUILD, size), async (network) => {
    const client = await RecordsClient.connect(network, 'rounds');
    for (let done = 0; done < warmUpRounds;) {
      const { rounds } = await client.load(RECORDS_PER_SECOND, seconds);
      if (rounds === 0) throw new Error(`The network of ${size} validators makes no rounds.`);
      done += rounds;
    }
    await startAfter([...started, { size, client, roundsMs: [] }]);
  });
}

await startAfter([]);
