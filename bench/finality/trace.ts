/** Times that a validator records while finality is measured, in milliseconds of the clock that all processes of a machine share. */
import { subscribe } from 'node:diagnostics_channel';
import { toHex } from '../../src/common/bytes.ts';
import type { ConsensusEvent } from '../../src/consensus/events.ts';
import type { Input, Output } from '../../src/consensus/io.ts';
import { MARKS, type Mark } from '../../src/node/marks.ts';

/** One input of the core, and what followed from it. Digests and ids are in hex. */
export interface Step {
  readonly atMs: number;
  doneMs: number;
  readonly input: Input['type'];
  /** The block that the input is about, or the proposals that it brings. */
  readonly about: readonly string[];
  /** Blocks whose signature is to be checked, and blocks to be judged. */
  checks: string[];
  scores: string[];
  /** The own block that was made, with its proposals. */
  built?: { readonly digest: string; readonly proposals: readonly string[] };
  /** Proposals with the commit that decides them. */
  decided: { readonly id: string; readonly index: number }[];
  /** Everything up to this commit has a certificate. */
  certified?: number;
}

export interface Trace {
  readonly steps: readonly Step[];
  /** When a client's proposal came, an own block was durable, and its signature was there. By id or digest. */
  readonly arrived: ReadonlyMap<string, number>;
  readonly durable: ReadonlyMap<string, number>;
  readonly signed: ReadonlyMap<string, number>;
}

export function sharedClockMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

/** Notes what the node of this process does from now on. */
export function traceNode(): Trace {
  const times = {
    arrived: new Map<string, number>(),
    durable: new Map<string, number>(),
    signed: new Map<string, number>(),
  };
  const steps: Step[] = [];
  const tokens = new Map<number, string>();
  subscribe(MARKS, (message) => {
    const mark = message as Mark;
    const nowMs = sharedClockMs();
    if (mark.point === 'input') steps.push(stepOf(mark.input, tokens, nowMs));
    else if (mark.point === 'outputs') note(steps.at(-1)!, mark.outputs, tokens, nowMs);
    else if (mark.point === 'arrived') for (const id of mark.ids) times.arrived.set(toHex(id), nowMs);
    else times[mark.point].set(toHex(mark.digest), nowMs);
  });
  return { steps, ...times };
}

function stepOf(input: Input, tokens: Map<number, string>, atMs: number): Step {
  return { atMs, doneMs: atMs, input: input.type, about: aboutOf(input, tokens), checks: [], scores: [], decided: [] };
}

function aboutOf(input: Input, tokens: Map<number, string>): string[] {
  if (input.type === 'verified') return [tokens.get(input.token) ?? ''];
  if (input.type === 'sealed' || input.type === 'opinion') return [toHex(input.digest)];
  return input.type === 'submit'
    ? input.submissions.flatMap(({ payload }) => payload.all().map(({ id }) => toHex(id)))
    : [];
}

function note(step: Step, outputs: readonly Output[], tokens: Map<number, string>, nowMs: number): void {
  step.doneMs = nowMs;
  for (const output of outputs) {
    if (output.type === 'verify') {
      const digest = toHex(output.digest);
      tokens.set(output.token, digest);
      step.checks.push(digest);
    } else if (output.type === 'score') step.scores.push(toHex(output.block.ref.digest));
    else if (output.type === 'seal') {
      const { ref, payload } = output.block;
      step.built = { digest: toHex(ref.digest), proposals: payload.all().map(({ id }) => toHex(id)) };
    } else if (output.type === 'event') noteEvent(step, output.event);
  }
}

function noteEvent(step: Step, event: ConsensusEvent): void {
  if (event.type === 'certified') step.certified = event.index;
  if (event.type !== 'committed') return;
  for (const { id } of event.decisions) step.decided.push({ id: toHex(id), index: event.index });
}
