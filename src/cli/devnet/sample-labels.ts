/**
 * Lets a development network learn from the samples of `pq client`. The client proposes their labels as a record. Only `pq node` takes such a
 * record as labels, so the samples teach nothing to a validator of `pq start` or `startNode`.
 */

import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { withHash } from '../../agent/module-hash.ts';
import type { Module } from '../../agent/modules.ts';
import { SAMPLE_LABELS_KIND } from '../../app/labels-format.ts';
import { PAYMENT_DATA } from '../../app/payments-format.ts';
import { recordProposal, SALT_BYTES } from '../../app/record-format.ts';
import type { Client } from '../../client/client.ts';
import type { LearnedState } from '../../client/learning.ts';
import { DEFAULT_EXPIRY_MS } from '../../client/limits.ts';
import { isPqError } from '../../common/errors.ts';
import { harmless } from '../../common/format.ts';
import { HARMLESS_SAMPLES, SAMPLES } from '../../devnet/records.ts';
import { loadKernels } from '../../kernels/load.ts';
import type { NodeLearning } from '../../member/learning/node-learning.ts';
import { advanceText, ROUNDS_PER_LINE } from '../../member/learning/progress-log.ts';
import { encodeProposal } from '../../protocol/blocks/proposal.ts';
import type { Genesis } from '../../protocol/committee/genesis.ts';
import { isDevnet, ORIGINS } from '../../validator/devnet.ts';
import type { Terminal } from '../ui/terminal.ts';

/** The nodes learn for at least so many rounds, and go on to a round that they print. */
const LEAST_ROUNDS = 15;
/** The client stops waiting after this time without a new round. Milliseconds. */
const PATIENCE_MS = 15_000;
const POLL_MS = 200;
/** Part of the policy id of every `pq node`. Change it only if the module's votes change. */
const MODULE_SHA256 = 'c20d5d4bcf277052a930368e7be49145452e848f0e9ce2bd53fd304fa323fffc';

function lastRoundAfter(headRound: number): number {
  return Math.ceil((headRound + LEAST_ROUNDS) / ROUNDS_PER_LINE) * ROUNDS_PER_LINE;
}

/** The module with which `pq node` approves a record of labels, and learns from it. `learner`: undefined until the node has started. */
export function sampleLabelsModule(learner: () => Pick<NodeLearning, 'teachSamples'> | undefined): Module {
  return withHash<Module>(MODULE_SHA256, ({ data: { approve, reject } }) => {
    if (!isOrigins(approve) || !isOrigins(reject)) return { verdict: 'reject', weight: 1 };
    const itemsOf = (origins: readonly string[], isBad: boolean) =>
      origins.map((origin) => ({ kind: PAYMENT_DATA, data: { origin }, reject: isBad }));
    learner()?.teachSamples([...itemsOf(approve, false), ...itemsOf(reject, true)], lastRoundAfter);
    return { verdict: 'approve', weight: 1 };
  });
}

function isOrigins(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((origin) => typeof origin === 'string');
}

/** Publishes the labels, and prints the state that the nodes learn from them. Does nothing unless this is a development network. */
export async function teachSamples(terminal: Terminal, client: Client, genesis: Genesis): Promise<void> {
  if (!isDevnet(genesis)) return;
  const newest = async (): Promise<LearnedState[]> =>
    (await client.hallucinations()).filter(({ model }) => model === ORIGINS.name);
  try {
    const [before] = await newest();
    if (before === undefined || !(await publishLabels(client, genesis))) return;
    terminal.line(`\nThe labels of the ${SAMPLES.length} samples are published, and the nodes learn from them.`);
    const learned = await untilRound(newest, lastRoundAfter(before.round));
    terminal.line(
      learned ? `LEARN  ${harmless(advanceText(learned))}` : 'Too few nodes have learned: see their terminals.',
    );
  } catch (error) {
    // A network with masks or schemas may refuse the record. The samples are decided all the same.
    if (!isPqError(error)) throw error;
    terminal.line(harmless(`The nodes do not learn from the samples (${error.code}).`));
  }
}

async function publishLabels(client: Client, genesis: Genesis): Promise<boolean> {
  const origins = SAMPLES.map(({ origin }) => origin);
  const data = { approve: origins.slice(0, HARMLESS_SAMPLES), reject: origins.slice(HARMLESS_SAMPLES) };
  // The shipped models judge every kind, and stop a record without an origin.
  const record = { kind: SAMPLE_LABELS_KIND, data: { ...data, origin: origins[0]! } };
  const expiryMs = Date.now() + DEFAULT_EXPIRY_MS;
  const proposal = recordProposal(loadKernels(), record, randomBytes(SALT_BYTES), expiryMs, genesis.application.decide);
  const [labels] = client.submit([encodeProposal(proposal)]);
  return (await labels!.certified).decision.decision === 'APPROVED';
}

/** The state of this round. Undefined if learning stops before it. */
async function untilRound(newest: () => Promise<LearnedState[]>, round: number): Promise<LearnedState | undefined> {
  let head = -1;
  let untilMs = Number.POSITIVE_INFINITY;
  while (performance.now() < untilMs) {
    const states = await newest();
    if (states[0]!.round >= round) return states.find((state) => state.round === round) ?? states[0];
    if (states[0]!.round > head) untilMs = performance.now() + PATIENCE_MS;
    head = states[0]!.round;
    await delay(POLL_MS);
  }
  return undefined;
}
