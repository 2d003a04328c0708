/** Connects the untrained models of a program with the shared models of its network. */

import { setTimeout as delay } from 'node:timers/promises';
import type { Agent } from '../agent/agent.ts';
import type { UntrainedModel } from '../agent/untrained-model.ts';
import { parseSpecs, type SharedModelSpec } from '../app/learning/model-spec.ts';
import { ADOPTION_ROUNDS } from '../app/learning/shared-model.ts';
import type { Decisions } from '../client/http/decisions.ts';
import type { ProvenMemory } from '../client/http/hallucinations.ts';
import { PqError } from '../errors.ts';
import { isJsonObject } from '../json.ts';
import { fieldsOf } from '../member/learning/source-reader.ts';
import type { Log } from '../node/log.ts';
import type { Genesis } from '../protocol/committee/genesis.ts';
import type { NodeService } from '../service/service.ts';

const POLL_MS = 250;

/** Throws `MODEL_UNSHARED` unless the network learns a model for the same kind and fields. Otherwise the agent would abstain for ever. */
export function requireShared({ spec }: UntrainedModel, genesis: Genesis): void {
  const shared = sharedSpecsIn(genesis).find(({ kind }) => kind === spec.kind);
  if (shared !== undefined && inputsOf(shared) === inputsOf(spec)) return;
  const found =
    shared === undefined ? 'learns no model' : `learns from ${inputsOf(shared)}, and not from ${inputsOf(spec)},`;
  const message = `This network ${found} for the kind ${spec.kind}. Give the model in sharedModels when you make a new network, with startTestNetwork or createGenesis.`;
  throw new PqError('MODEL_UNSHARED', message, { kind: spec.kind });
}

function sharedSpecsIn({ application: { state } }: Genesis): readonly SharedModelSpec[] {
  return isJsonObject(state) && state.learning !== undefined ? parseSpecs(state.learning) : [];
}

function inputsOf({ features }: SharedModelSpec): string {
  return [...new Set(fieldsOf(features).map(({ path }) => path))].sort().join(', ');
}

/**
 * Asks again until a state of at least `round` is in force. It also ends at `untilMs` of `performance.now()`, and when learning has reached the
 * next candidate, because the members have then refused this one.
 */
export async function untilAdopted(
  node: Pick<Decisions, 'syncSharedMemory'>,
  first: ProvenMemory,
  { round, untilMs }: { readonly round: number; readonly untilMs: number },
): Promise<ProvenMemory> {
  const nextCandidate = (Math.ceil(round / ADOPTION_ROUNDS) + 1) * ADOPTION_ROUNDS;
  let memory = first;
  while (memory.inForce.round < round && memory.head.round < nextCandidate && performance.now() < untilMs) {
    await delay(POLL_MS);
    memory = await node.syncSharedMemory({ model: first.model });
  }
  return memory;
}

/** Warns once for each of these kinds if the agent abstains on it, although the network has adopted a state. */
export function watchUnconfirmed(
  agent: Pick<Agent, 'isSharing'>,
  kinds: readonly string[],
  service: Pick<NodeService, 'events' | 'learning'>,
  log: Log,
): void {
  const untold = new Set(kinds);
  if (untold.size === 0) return;
  service.events.subscribe(['opinion'], (event) => {
    if (event.type !== 'opinion') return;
    for (const { spec, inForce } of service.learning.models) {
      const { kind } = spec;
      const hasAbstained = event.proposals.some(
        ({ verdict, summary }) => verdict === 'ABSTAIN' && summary.startsWith(`${kind} `),
      );
      if (!untold.has(kind) || !hasAbstained || inForce.state.round === 0 || agent.isSharing(kind)) continue;
      untold.delete(kind);
      const message = `This agent does not vote with the learned model of ${kind}, because its own labels do not confirm it. Give it at least 25 records of each label with addTrainingData, also after a restart.`;
      log({ level: 'warn', code: 'MODEL_UNCONFIRMED', message, data: { kind } });
    }
  });
}
