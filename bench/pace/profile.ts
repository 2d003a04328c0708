/** Divides the CPU profile of a validator's main thread into stages and tasks. */
import type { Profiler } from 'node:inspector';

/** A sample belongs to the innermost function that one of these patterns matches, as `name file`. */
const STAGES: readonly (readonly [stage: string, pattern: RegExp])[] = [
  ['garbage collection', /^\(garbage collector\)/],
  ['windows: store and merge', /^(#flush|#step) member\/windows\/(windows|upkeep)/],
  ['windows: count decisions', /^#read member\/windows\/windows/],
  ['windows: values for a vote', /^see member\/windows\/windows/],
  ['rules', / records\/rules\/rulebook/],
  ['trees', / agent\/tree-model/],
  ['other judging', / (node\/drive\/judge|agent\/|member\/policies\/)/],
  ['page, events and status', / (api\/page\/|node\/monitor\/(reporter|stats)|validator\/running-node)/],
  ['reviews', / member\/review\//],
  ['archive', / node\/archive\/(archivist|upkeep)/],
  ['execution', /^#execute node\/drive\/driver/],
  ['signing and log', / (node\/drive\/sealer|node\/drive\/block-signer|store\/(log|store|durable-file))/],
  ['QZMQ', / qzmq\/(session|wire|listener|zmtp)/],
  ['consensus', / (consensus\/consensus|node\/drive\/driver)/],
  ['API and admission', / (api\/|service\/|node\/admission\/)/],
];
const OTHER = 'other';

/** Microseconds of the monotonic clock. */
export interface Period {
  readonly fromUs: number;
  readonly toUs: number;
}

export interface Task {
  readonly atUs: number;
  /** Its time includes waits for a processor. */
  us: number;
  readonly usByStage: Map<string, number>;
}

interface Place {
  readonly stage: string;
  /** The outermost function of this package. Undefined for the engine's own work, which continues a task. */
  readonly entry: string | undefined;
  readonly isIdle: boolean;
}

/** A task is a run of samples that the event loop has entered through one function. */
export function tasksOf(profile: Profiler.Profile, { fromUs, toUs }: Period): Task[] {
  const { samples = [], timeDeltas = [] } = profile;
  const places = placesOf(profile);
  const tasks: Task[] = [];
  let atUs = profile.startTime;
  let current: string | undefined;
  for (const [i, id] of samples.entries()) {
    atUs += timeDeltas[i]!;
    const { stage, entry, isIdle } = places.get(id)!;
    if (isIdle || atUs < fromUs || atUs > toUs) {
      current = undefined;
      continue;
    }
    if (current === undefined || (entry ?? current) !== current) tasks.push({ atUs, us: 0, usByStage: new Map() });
    current = entry ?? current ?? '';
    const task = tasks.at(-1)!;
    const us = timeDeltas[i + 1] ?? 0;
    task.us += us;
    task.usByStage.set(stage, (task.usByStage.get(stage) ?? 0) + us);
  }
  return tasks;
}

/** Each stage with its share of these tasks, the largest first. */
export function sharesOf(tasks: readonly Task[]): [stage: string, share: number][] {
  const totalUs = tasks.reduce((sum, { us }) => sum + us, 0);
  const shares = new Map<string, number>();
  for (const { usByStage } of tasks) {
    for (const [stage, us] of usByStage) shares.set(stage, (shares.get(stage) ?? 0) + us / totalUs);
  }
  return [...shares].sort((a, b) => b[1] - a[1]);
}

function placesOf({ nodes }: Profiler.Profile): Map<number, Place> {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const places = new Map<number, Place>();
  const waiting: [id: number, outer: Place][] = [[nodes[0]!.id, { stage: OTHER, entry: undefined, isIdle: false }]];
  for (const [id, outer] of waiting) {
    const { callFrame, children = [] } = byId.get(id)!;
    const file = /\/build\/(?!.*node_modules)(.*)/.exec(callFrame.url)?.[1];
    const name = `${callFrame.functionName} ${file ?? ''}`;
    const place = {
      stage: STAGES.find(([, pattern]) => pattern.test(name))?.[0] ?? outer.stage,
      entry: outer.entry ?? (file && `${name} ${callFrame.lineNumber}`),
      isIdle: callFrame.functionName === '(idle)',
    };
    places.set(id, place);
    for (const child of children) waiting.push([child, place]);
  }
  return places;
}
