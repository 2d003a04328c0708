/** The entry point of the thread that trains and measures forests. */
import { constants, getPriority, setPriority } from 'node:os';
import { parentPort } from 'node:worker_threads';
import { Workshop } from '../../agent/forest/workshop.ts';
import type { WorkshopRequest } from './workshops.ts';

// Votes go first. Only on Linux does a priority belong to one thread.
if (process.platform === 'linux') setPriority(Math.max(getPriority(), constants.priority.PRIORITY_BELOW_NORMAL));

const workshops = new Map<string, Workshop>();

parentPort!.on('message', (request: WorkshopRequest) => {
  const workshop = workshops.get(request.kind) ?? new Workshop(request.kind);
  workshops.set(request.kind, workshop);
  if ('lessons' in request) workshop.add(request.lessons);
  else parentPort!.postMessage(workshop.build(request.order));
});
