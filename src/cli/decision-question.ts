/** Asks one node for the answer on a proposal. It uses the node's API where that is known, because QZMQ messages carry no reviews. */
import { setTimeout as delay } from 'node:timers/promises';
import { receiptName } from '../app/application.ts';
import { Connection, UNPROVEN } from '../client/http/connection.ts';
import { type DecisionAnswer, NO_COMMIT } from '../client/messages.ts';
import type { Outcome } from '../client/outcome.ts';
import { toHex } from '../common/bytes.ts';
import { isPqError } from '../common/errors.ts';
import { loadKernels } from '../kernels/load.ts';
import { CONFIDENCE_MAX } from '../protocol/constants.ts';
import { runsAt } from './operator/running.ts';
import { findTarget, reachTarget, type TargetOptions } from './propose/target.ts';
import { type NodeChoice, withClient } from './reach.ts';

const POLL_MS = 200;

export interface Question extends NodeChoice, Pick<TargetOptions, 'clientCert' | 'clientKey' | 'profile'> {
  /** The API to ask in place of `endpoint`. */
  readonly api?: string;
  /** Seconds to wait for a final decision. */
  readonly wait: number;
  /** If present, the outcome gets its proof. */
  readonly proof?: string;
}

export interface Told {
  /** Undefined if the node does not know the proposal. */
  readonly outcome: Outcome | undefined;
  /** True if the proposal is undecided, and the node could not be asked about a review. */
  readonly mayBeReviewed: boolean;
}

/** Asks until the decision is final, the node does not know the proposal, or the time is up. Throws the codes of `reach` and of the API. */
export async function askDecision(id: Uint8Array, question: Question): Promise<Told> {
  const deadlineMs = performance.now() + 1000 * question.wait;
  const target = await apiOf(question);
  try {
    if (target !== undefined) return await askApi(id, target, question, deadlineMs);
  } catch (error) {
    // An API that nobody has named may be off, or ask for a certificate. The node's QZMQ port still has the decision.
    if ((question.api ?? question.profile) !== undefined || !isPqError(error) || UNPROVEN.test(error.code)) throw error;
  }
  return askQzmq(id, question, deadlineMs);
}

/** The named API, or else that of the node at `endpoint` if it runs in the home or in the test network. */
async function apiOf({ api, endpoint, ...files }: Question): Promise<TargetOptions | undefined> {
  const { home } = files;
  if (files.profile !== undefined) return { ...files, api: [] };
  if (api !== undefined) return { ...files, api: [api] };
  if (home !== undefined) return runsAt(home, endpoint) ? { ...files, api: [] } : undefined;
  const member = (await import('../devnet/testnet-layout.ts')).apiAt(endpoint);
  return member && { genesis: member.genesis, ...files, api: [member.api] };
}

async function askApi(id: Uint8Array, target: TargetOptions, { proof }: Question, deadlineMs: number): Promise<Told> {
  const { nodes, verifier } = await reachTarget(await findTarget(target));
  const connection = new Connection(nodes, loadKernels(), verifier);
  const ask = (): Promise<Outcome | undefined> =>
    connection.get(toHex(id), { proof: proof !== undefined }).catch((error: unknown) => {
      if (isPqError(error, 'PROPOSAL_UNKNOWN')) return undefined;
      throw error;
    });
  return { outcome: await untilFinal(ask, deadlineMs), mayBeReviewed: false };
}

async function askQzmq(id: Uint8Array, question: Question, deadlineMs: number): Promise<Told> {
  return withClient(question, async (client) => {
    const outcome = await untilFinal(async () => outcomeOf(id, await client.decision(id)), deadlineMs);
    const needsProof = question.proof !== undefined && outcome?.state === 'FINAL' && outcome.commit !== NO_COMMIT;
    const proof = needsProof ? await client.proof(id) : null;
    return { outcome: outcome && { ...outcome, ...(proof && { proof }) }, mayBeReviewed: outcome?.reason === 'SPLIT' };
  });
}

async function untilFinal(ask: () => Promise<Outcome | undefined>, deadlineMs: number): Promise<Outcome | undefined> {
  for (;;) {
    const outcome = await ask();
    if (outcome === undefined || outcome.state === 'FINAL' || performance.now() > deadlineMs) return outcome;
    await delay(POLL_MS);
  }
}

/** A decision is final when its commit is certified, or when the proposal expired without being in a commit. */
function outcomeOf(id: Uint8Array, answer: DecisionAnswer): Outcome | undefined {
  if (answer.state === 'unknown') return undefined;
  const open = { id: toHex(id), act: 'NOT_YET', accepted: false } as const;
  if (!('index' in answer)) return { ...open, state: 'PENDING' };
  if (answer.state !== 'certified' && answer.index !== NO_COMMIT) return { ...open, state: 'DECIDED' };
  const { decision, reason, confidence, receipt } = answer.decided;
  const accepted = decision === 'APPROVED' && receipt === 0;
  const act = accepted ? 'YES' : reason === 'SPLIT' ? 'NOT_YET' : 'NO';
  return {
    ...{ ...open, state: 'FINAL', act, accepted, decision, reason },
    ...{ confidence: confidence / CONFIDENCE_MAX, commit: answer.index },
    ...(decision === 'APPROVED' && { execution: receiptName(receipt) }),
    verified: answer.state === 'certified' && act !== 'NOT_YET',
  };
}
