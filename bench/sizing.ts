/**
 * Disk and network of one validator under a steady load, for docs/history.md: `node bench/sizing.ts`. Whole nodes run in the
 * simulator, which counts commits and bytes. So the figures are the same on every machine.
 */
import { table } from '../src/cli/ui/table.ts';
import { loadKernels } from '../src/kernels/load.ts';
import { DEFAULT_HISTORY } from '../src/node/history/history.ts';
import { ALL_LEAD } from '../src/protocol/committee/genesis.ts';
import { CALM } from '../src/sim/settings.ts';
import { Simulation } from '../src/sim/simulation.ts';
import { consensusFor } from './consensus/rules.ts';

const DAY_SECONDS = 86_400;
/** Validators, records a second, and the round delay in milliseconds. */
const ROWS = [
  [4, 0.1, 0],
  [4, 1, 0],
  [4, 10, 0],
  [4, 10, 100],
  [4, 50, 0],
  [4, 50, 100],
  [10, 10, 100],
] as const;

const rows: string[][] = [];
for (const [validators, rate, minRoundDelayMs] of ROWS) {
  const seconds = Math.max(4, 20 / rate);
  const simulation = new Simulation({
    kernels: loadKernels(),
    scenario: 'sizing',
    seed: 1,
    settings: {
      ...CALM,
      validators,
      leadersPerRound: consensusFor(validators) === 3 ? ALL_LEAD : validators,
      hostileMs: 1000 * seconds,
      clients: { ...CALM.clients, proposals: 0 },
      network: { ...CALM.network, delayMs: [4, 6] },
      models: { ...CALM.models, errs: 0, unsure: 0 },
      local: { minRoundDelayMs },
      script: (stage) => {
        for (let i = 0; i < rate * seconds; i++) stage.at(50 + (1000 * i) / rate, () => stage.submitRecord());
      },
    },
  });
  const { finalityMs } = await simulation.measure();
  const { logBytes, bytes } = simulation.world.counters;
  const [commits, written] = [simulation.invariants.commits / seconds, logBytes / validators / seconds];
  const keptSeconds = Math.min(Number(DEFAULT_HISTORY.retain) / commits, Number(DEFAULT_HISTORY.retainBytes) / written);
  const figures = [(written * DAY_SECONDS) / 1e9, bytes / validators / seconds / 1e3, keptSeconds / 3600, finalityMs];
  rows.push([validators, rate, minRoundDelayMs, ...figures.map((figure) => Number(figure.toPrecision(2)))].map(String));
}
const header = ['validators', 'records/s', 'round delay', 'GB a day', 'KB/s sent', 'hours kept', 'finality, ms'];
console.log(table(header, rows).join('\n'));
