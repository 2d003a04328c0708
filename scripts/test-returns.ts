/**
 * Returns of a validator among real processes: `npm run test:returns -- --runs 10 --missed 2000 [KIND…]`.
 * The exit code is 1 if a return failed. The homes and logs are kept then.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { Machine } from '../test/operations/machine.ts';
import { Model } from '../test/operations/model.ts';
import { comeBack, foundWithWindows, RETURNS } from '../test/operations/returns.ts';

const PROGRAM = fileURLToPath(new URL('../build/cli/pq.js', import.meta.url));
/** An older network has a snapshot that all validators keep, and so they delete no blocks after it. */
const RUNS_PER_NETWORK = 4;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { runs: { type: 'string', default: '1' }, missed: { type: 'string', default: '500' } },
});
const kinds = RETURNS.filter((kind) => positionals.length === 0 || positionals.includes(kind));
if (kinds.length < positionals.length || !(Number(values.runs) >= 1 && Number(values.missed) >= 0)) {
  console.error(`Give numbers for --runs and --missed, and any of ${RETURNS.join(', ')}.`);
  process.exit(2);
}

const folder = mkdtempSync(join(tmpdir(), 'pq-returns-'));
process.env.PQ_PASSWORD = 'correct horse';
process.env.NODE_COMPILE_CACHE ??= join(folder, 'compiled');
console.log(`Homes and logs: ${folder}`);
for (let first = 1; first <= Number(values.runs); first += RUNS_PER_NETWORK)
  await runInNetwork(first, Math.min(Number(values.runs), first + RUNS_PER_NETWORK - 1));
if (process.exitCode !== 1) rmSync(folder, { recursive: true });

async function runInNetwork(first: number, last: number): Promise<void> {
  const homes = mkdtempSync(join(folder, `run-${first}-`));
  const network = { machine: await Machine.open(homes, () => PROGRAM), model: new Model() };
  try {
    await foundWithWindows(network);
    for (let run = first; run <= last; run++) {
      for (const kind of kinds) {
        const result = await comeBack(network, kind, Number(values.missed)).catch((error: Error) => {
          process.exitCode = 1;
          return `FAILED  ${error.message}`;
        });
        console.log(`${kind} ${run}: ${result}`);
      }
    }
  } finally {
    await network.machine.close();
  }
}
