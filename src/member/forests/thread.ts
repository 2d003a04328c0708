/** The entry point of the thread that trains and measures forests. */
import { constants, getPriority, setPriority } from 'node:os';
import { parentPort } from 'node:worker_threads';
import { ForestBuilder } from '../../agent/forest/builder.ts';
import type { BuilderRequest } from './builders.ts';

// Votes go first. Only on Linux does a priority belong to one thread.
if (process.platform === 'linux') setPriority(Math.max(getPriority(), constants.priority.PRIORITY_BELOW_NORMAL));

const builders = new Map<string, ForestBuilder>();

parentPort!.on('message', (request: BuilderRequest) => {
  const builder = builders.getOrInsertComputed(request.kind, () => new ForestBuilder(request.kind));
  if ('lessons' in request) builder.add(request.lessons);
  else parentPort!.postMessage(builder.build(request.order));
});
