/** A program that calls the members' APIs, and notes each final answer in the model. */

import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { eventually, Violation } from './eventually.ts';
import type { Decided, LoanRecord, Member, Model } from './model.ts';

const CALL_MS = 40_000;
/** examples/loan.json is sure about both. */
const LOANS = {
  APPROVED: { amount: 5000, applicant: { risk: 0.1 }, secured: true },
  REJECTED: { amount: 900_000, applicant: { risk: 0.9 }, secured: false },
};

export interface Answer {
  readonly status: number;
  readonly text: string;
}

function homeTokenOf({ folder, home }: Member): string {
  const file = join(folder, home, 'data', 'token');
  return existsSync(file) ? readFileSync(file, 'utf8').trim() : '';
}

/** Gets a path, or posts `request` to it. */
export async function ask(
  member: Member,
  path: string,
  request?: object,
  token = homeTokenOf(member),
): Promise<Answer> {
  const headers = { 'content-type': 'application/json', ...(token && { authorization: `Bearer ${token}` }) };
  const post = { method: 'POST', body: JSON.stringify(request) };
  const options = { ...(request && post), headers, signal: AbortSignal.timeout(CALL_MS) };
  const response = await fetch(`http://127.0.0.1:${member.apiPort}${path}`, options);
  return { status: response.status, text: await response.text() };
}

/** Calls a method of the API, which must succeed. */
export async function call(member: Member, method: string, request: object = {}, token?: string) {
  const { status, text } = await ask(member, `/pq.v1.Decisions/${method}`, request, token);
  assert.ok(status === 200, `${method} answers ${status} ${text}`);
  return JSON.parse(text);
}

/** The values by name, with labels, as in `pq_problem{code="NODE_BEHIND"}`. */
export async function metricsOf(member: Member): Promise<Record<string, number>> {
  const lines = (await ask(member, '/metrics')).text.matchAll(/^(pq_\S+) (\S+)$/gm);
  return Object.fromEntries([...lines].map(([, name, value]) => [name, Number(value)]));
}

export function newLoan(decision: keyof typeof LOANS): LoanRecord {
  return { kind: 'loan', key: randomUUID(), data: LOANS[decision] };
}

/** Proposes a record once. Throws unless the answer is an approval or a rejection. */
async function propose(model: Model, member: Member, record: LoanRecord): Promise<Decided> {
  const answer = await call(member, 'Propose', { record, wait: '20s' });
  const { id, state, decision, commit } = answer;
  assert.ok(state === 'FINAL' && decision in LOANS, JSON.stringify(answer));
  if (record.data !== LOANS[decision as keyof typeof LOANS]) throw new Violation(`${id} is ${decision}`);
  const decided = { id, record, decision, commit: Number(commit) };
  model.decided.push(decided);
  return decided;
}

/** Gets a new record decided. As docs/api.md says, it repeats the call after an error or an expiry. */
export function decide(model: Model, member: Member, decision: keyof typeof LOANS = 'APPROVED'): Promise<Decided> {
  const record = newLoan(decision);
  return eventually(`${member.name} gets a record decided`, () => propose(model, member, record));
}

/** Sends records to the members in turn while `work` runs. Calls may fail, because members stop meanwhile. */
export async function underLoad(model: Model, pauseMs: number, work: () => Promise<void>): Promise<void> {
  let isDone = false;
  const send = async (): Promise<void> => {
    for (let turn = 0; !isDone; turn++) {
      const member = model.signing[turn % model.signing.length];
      if (member !== undefined) {
        await propose(model, member, newLoan('APPROVED')).catch((error: unknown) => {
          if (error instanceof Violation) throw error;
        });
      }
      await delay(pauseMs);
    }
  };
  const working = work().finally(() => {
    isDone = true;
  });
  await Promise.all([working, send()]);
}
