/**
 * Runs a sequence of operators' events on real homes and processes, and checks the network after each. The files of this folder use only
 * what users have: the commands, the API and the verifier. Only keystores are rewritten, to save time. Only the rows of shared
 * models are read from the store, because no call shows them.
 */

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type Random, seeded } from '../support/random.ts';
import { checkDeciding, checkKept } from './checks/decisions.ts';
import { checkMonitoring } from './checks/monitoring.ts';
import { checkOwnData } from './checks/own-data.ts';
import { checkProcesses, checkStores } from './checks/safety.ts';
import { underLoad } from './client.ts';
import { EVENTS } from './events.ts';
import { Machine, type Network } from './machine.ts';
import { Model, type Release } from './model.ts';
import { giveAfterStart } from './own-data.ts';
import { found } from './validators.ts';

/** The temporary folder of the tests does not outlive them, and a failed run keeps its homes. */
const RUNS = fileURLToPath(new URL('../../.pq/operations', import.meta.url));
const LOAD_PAUSE_MS = 1000;
const LOTS_PER_WEIGHT = 12;

export interface Sequence {
  /** The network begins on this release. */
  readonly release: Release;
  /** True if records arrive during the events. Otherwise the network is idle then. */
  readonly hasLoad: boolean;
  /** See {@link Model.onlyOwner}. It saves time. */
  readonly onlyOwner?: string;
  /** Steps such as `new-keys:alice` and `restart-all`, or a seed and the number of steps to draw. */
  readonly steps: readonly string[] | { readonly seed: number; readonly count: number };
}

/** Throws an error that says how to repeat the run. The caller sets PQ_PASSWORD. `onStep` is called before each step. */
export async function runSequence(
  sequence: Sequence,
  programOf: (release: Release) => string,
  onStep: (step: string) => void = () => undefined,
): Promise<void> {
  mkdirSync(RUNS, { recursive: true });
  const machine = await Machine.open(mkdtempSync(join(RUNS, 'run-')), programOf);
  const network = { machine, model: new Model() };
  network.model.onlyOwner = sequence.onlyOwner;
  const begun: string[] = [];
  try {
    await found(network, sequence.release);
    await check(network);
    for (const step of stepsOf(sequence, network.model)) {
      begun.push(step);
      onStep(step);
      machine.note(`== ${step}`);
      const run = () => runStep(network, step);
      await (sequence.hasLoad ? underLoad(network.model, LOAD_PAUSE_MS, run) : run());
      await check(network);
    }
    await checkStores(network);
  } catch (cause) {
    throw new Error(failureText(network, sequence, begun, cause as Error), { cause });
  } finally {
    await machine.close();
  }
  rmSync(machine.folder, { recursive: true });
}

/** Draws each step only when it is due, because the model then says which ones are allowed. */
function* stepsOf({ steps }: Sequence, model: Model): Generator<string> {
  if (!('seed' in steps)) return yield* steps;
  const random = seeded(steps.seed);
  const drawn: string[] = [];
  while (drawn.length < steps.count) {
    drawn.push(draw(random, model, drawn));
    yield drawn.at(-1)!;
  }
}

function allowedSteps(model: Model, name: string): string[] {
  const event = EVENTS[name];
  const subjects = model.members.filter((member) => event?.allows(model, member));
  return subjects.map((member) => (event!.isForAll ? name : `${name}:${member.name}`));
}

/** An event gets rarer each time that it is drawn, so that a sequence has many kinds. */
function draw(random: Random, model: Model, drawn: readonly string[]): string {
  const lots = Object.entries(EVENTS).flatMap(([name, { weight }]) => {
    const steps = allowedSteps(model, name);
    const times = drawn.filter((step) => step.split(':')[0] === name).length;
    return steps.length === 0
      ? []
      : Array.from({ length: Math.ceil((LOTS_PER_WEIGHT * weight) / (1 + times)) }, () => steps);
  });
  const steps = lots[random.below(lots.length)]!;
  return steps[random.below(steps.length)]!;
}

function runStep(network: Network, step: string): Promise<void> {
  const { model } = network;
  const [name, subject] = step.split(':') as [string, string?];
  const allowed = new Set(Object.keys(EVENTS).flatMap((each) => allowedSteps(model, each)));
  assert.ok(allowed.has(step), `${step} is not allowed now, only ${[...allowed].join(' ')}`);
  return EVENTS[name]!.run(network, model.members.find((member) => member.name === subject)!);
}

async function check(network: Network): Promise<void> {
  // The first check has no decision to ask for yet. Later ones ask at once, while members may still be catching up.
  if (network.model.samples.length > 0) await checkKept(network);
  await checkDeciding(network);
  await Promise.all(network.model.signing.map((member) => giveAfterStart(network, member)));
  await Promise.all([checkOwnData(network), checkMonitoring(network)]);
  checkProcesses(network);
}

function failureText(
  { machine }: Network,
  { release, hasLoad, steps }: Sequence,
  begun: string[],
  cause: Error,
): string {
  const options = `--release ${release}${hasLoad ? ' --load' : ''} --steps=${begun.join(',')}`;
  const lastLines = [...machine.processes].map(
    ([home, { output }]) => `${home}: ${output.trimEnd().split('\n').at(-1)}`,
  );
  return [
    `${'seed' in steps ? `Seed ${steps.seed}` : 'The sequence'} failed at ${begun.at(-1) ?? 'the start'}: ${cause.message}`,
    'The last line of each log:',
    ...lastLines,
    `Events: ${begun.join(' ')}`,
    `Replay: npm run test:operations -- ${options}`,
    `Homes and logs: ${machine.folder}`,
  ].join('\n');
}
