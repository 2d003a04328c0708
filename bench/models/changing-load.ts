import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Agent } from '../../src/agent/agent.ts';
import { OnnxModel } from '../../src/agent/onnx-model.ts';
import type { RunBounds } from '../../src/agent/processes/pace.ts';
import { ModelPool } from '../../src/agent/processes/pool.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { wallClock } from '../../src/node/clock.ts';
import { Judge } from '../../src/node/drive/judge.ts';
import { encodePayload, Payload } from '../../src/protocol/blocks/payload.ts';
import { encodeProposal } from '../../src/protocol/blocks/proposal.ts';
import { MAX_PROPOSALS } from '../../src/protocol/constants.ts';
import type { ProposalData } from '../../src/records/proposals.ts';
import type { Row } from '../models.ts';

const kernels = loadKernels();
const NOTHING = new Uint8Array(0);
/** Each gets other bytes as its body, so that it has not been judged before. */
const PROPOSAL = { version: 1, kind: 16, expiryMs: 1, sender: NOTHING, signature: NOTHING };
const MODEL = join(import.meta.dirname, '../../models/origin-1.onnx');
const AUTHORS = 4;
/** Time from one payload of an author to the next, and the most that an opinion may take. Milliseconds. */
const [PAUSE_MS, DEADLINE_MS] = [500, 500];
/** What arrives, as a share of what the models can do. */
const LOADS = { light: 0.3, heavy: 1.5, 'light again': 0.3 } as const;
const SETTINGS: Readonly<Record<string, RunBounds | undefined>> = {
  'runs of 16': { least: 16, most: 16 },
  'runs of 128': { least: 128, most: 128 },
  measured: undefined,
};

/** Rounds of all phases and settings in turn, so that other programs on the machine hit them alike. */
const ROUNDS = 3;

/** Share of payloads that get an opinion in time while the load changes, for each setting. Adds the pools that it starts to `pools`. */
export async function underChangingLoad(
  items: readonly ProposalData[],
  phaseMs: number,
  pools: Set<ModelPool>,
): Promise<Row[]> {
  const judges = await Promise.all(
    Object.entries(SETTINGS).map(async ([runs, bounds]) => ({
      runs,
      ...(await judgeOf(items, bounds)),
      values: new Map(),
    })),
  );
  for (const { model } of judges) pools.add(model.pool);
  for (let round = 0; round < ROUNDS; round += 1) {
    for (const [phase, load] of Object.entries(LOADS)) {
      const size = Math.round((load * (await capacity(judges.at(-1)!.model, items)) * PAUSE_MS) / 1000 / AUTHORS);
      for (const { judge, values } of judges) {
        const share = await shareInTime(judge, size, phaseMs / ROUNDS);
        values.set(phase, (values.get(phase) ?? 0) + share / ROUNDS);
      }
    }
  }
  return judges.map(({ runs, values }) => ({
    name: 'changing load',
    params: { runs },
    unit: '% of payloads with an opinion in time',
    values: Object.fromEntries(values),
  }));
}

async function judgeOf(items: readonly ProposalData[], bounds: RunBounds | undefined) {
  const model = await OnnxModel.open(MODEL, { pool: await ModelPool.start(1, bounds && { runs: bounds }) });
  const agent = new Agent();
  agent.addModel(model);
  const judge = new Judge({
    clock: wallClock(),
    agent: {
      opine: (some, deadlineMs, author, totalMs) => agent.opine(some, deadlineMs, author, totalMs),
      isIdle: false,
      ruleFor: () => null,
    },
    application: { areOpaque: () => false, describe: ({ id }) => items[id[0]! % items.length]! },
    problemOf: () => null,
    deadlineMs: () => DEADLINE_MS,
    windowMs: () => DEADLINE_MS,
    pooledKinds: new Set(),
    onFailure: () => undefined,
  });
  return { judge, model };
}

/** Rows a second that the model judges now. */
async function capacity(model: OnnxModel, items: readonly ProposalData[]): Promise<number> {
  const startedMs = performance.now();
  let rows = 0;
  while (performance.now() - startedMs < 300) {
    await model.score(items, 60_000);
    rows += items.length;
  }
  return (1000 * rows) / (performance.now() - startedMs);
}

async function shareInTime(judge: Judge, size: number, phaseMs: number): Promise<number> {
  const opinions: Promise<unknown>[] = [];
  for (let passedMs = 0; passedMs < phaseMs; passedMs += PAUSE_MS) {
    for (let author = 0; author < AUTHORS; author += 1) {
      for (let left = size; left > 0; left -= MAX_PROPOSALS) {
        const length = Math.min(left, MAX_PROPOSALS);
        const proposals = Array.from({ length }, () => encodeProposal({ ...PROPOSAL, body: randomBytes(32) }));
        opinions.push(judge.judge(Payload.read(kernels, encodePayload(proposals)), author));
      }
    }
    await delay(PAUSE_MS);
  }
  const formed = (await Promise.all(opinions)).filter((opinion) => opinion !== null);
  return (100 * formed.length) / opinions.length;
}
