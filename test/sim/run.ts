import { loadKernels } from '../../src/kernels/load.ts';
import type { SimReport } from '../../src/sim/report.ts';
import { runScenario } from '../../src/sim/run.ts';
import { CALM, type Settings } from '../../src/sim/settings.ts';
import { Simulation, type SimulationOptions } from '../../src/sim/simulation.ts';

const kernels = loadKernels({ kind: 'wasm' });

/** Enough to go round once or twice. */
export const SHORT: Settings = {
  ...CALM,
  hostileMs: 300,
  clients: { ...CALM.clients, proposals: 8, doubleSpends: 0.3 },
};

export function simulate(seed: number, settings: Settings, observe?: SimulationOptions['observe']): Simulation {
  return new Simulation({ kernels, scenario: 'of a test', seed, settings, ...(observe && { observe }) });
}

export function scenario(name: string, seed: number, validators?: number, harm = false): Promise<SimReport> {
  return runScenario(kernels, { scenario: name, seed, harm, ...(validators === undefined ? {} : { validators }) });
}
