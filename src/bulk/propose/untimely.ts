/** Keeps back rows whose times the node's windows do not accept. A row that was sent in time still gets its answer in a later run. */
import type { HttpNode } from '../../client/http/http-node.ts';
import type { Refusal } from '../../client/messages.ts';
import { isPqError } from '../../common/errors.ts';
import { ProblemSummary } from '../../tables/problem.ts';
import type { Cells } from './output.ts';
import { willNotTell } from './readings.ts';
import { type KeyedRecord, lineProblem, refuseRows, type TableRecords } from './records.ts';

/** After so many rows that no node knows, the others count as new too. */
const MAX_UNKNOWN_ROWS = 100;

/**
 * The untimely rows that were never sent, by place. Throws `RECORD_ROWS` if there are some, unless the run continues an earlier one.
 * `earlier`: the output of that run.
 */
export async function unsentUntimely(
  records: TableRecords,
  nodes: readonly HttpNode[],
  earlier: AsyncIterator<Cells> | undefined,
  say: (text: string) => void,
): Promise<Map<number, Refusal>> {
  const unsent = new Map<number, Refusal>();
  if (records.untimely.size === 0) return unsent;
  const problems = new ProblemSummary();
  let [place, isContinued] = [-1, false];
  for await (const { line, record } of records.all()) {
    const wasSent = Boolean((await earlier?.next())?.value?.id);
    const refusal = records.untimely.get(++place);
    isContinued ||= wasSent;
    if (refusal === undefined || wasSent || (unsent.size < MAX_UNKNOWN_ROWS && (await isKnown(nodes, record))))
      continue;
    unsent.set(place, refusal);
    problems.add(lineProblem(refusal, line));
  }
  await earlier?.return?.();
  return unsent.size === 0 || isContinued ? unsent : refuseRows(problems, unsent.size, records.count, say);
}

/** False also if the client may not ask by key. Throws the last node's error if none answers. */
async function isKnown(nodes: readonly HttpNode[], { kind, key }: KeyedRecord): Promise<boolean> {
  let failure: unknown;
  for (const node of nodes) {
    try {
      await node.call('Get', { kind, key }, 0);
      return true;
    } catch (error) {
      if (isPqError(error, 'KEY_TAKEN')) return true;
      if (isPqError(error, 'PROPOSAL_UNKNOWN') || willNotTell(error)) return false;
      failure = error;
    }
  }
  throw failure;
}
