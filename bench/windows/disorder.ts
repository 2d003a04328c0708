/** Sends one day of payments again through the API, because `pq propose` would sort it. */

import { generator } from '../../src/agent/training/random.ts';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { timeOf } from '../../src/records/time.ts';

const RECORDS_PER_CALL = 200;
/** Added to keys and customers for each copy of the day. It is above all of those in the table. */
const COPY_STEP = 100_000_000;

interface Answer {
  readonly results: readonly { readonly proposal?: { readonly decision?: string } }[];
}

/**
 * The share of the rows that is neither approved nor rejected. Each `copy`, from 1, has new keys and new customers. Each row is delayed by up
 * to `disorderMs` before the rows are put in order.
 */
export async function undecidedShare(
  port: number,
  rows: readonly string[][],
  copy: number,
  disorderMs: number,
): Promise<number> {
  const [node, random] = [new HttpNode(`http://127.0.0.1:${port}`, undefined), generator(copy)];
  const renamed = (id: string | undefined): number => Number(id) + copy * COPY_STEP;
  const arrivals = rows.map(([ref, time, customer, terminal, amount]) => {
    const { ms } = timeOf(time!)!;
    const data = {
      ref: renamed(ref),
      time: new Date(ms).toISOString(),
      customer: renamed(customer),
      terminal: Number(terminal),
      amount: Number(amount),
    };
    return { atMs: ms + disorderMs * random(), record: { kind: 'card', key: String(data.ref), data } };
  });
  const all = arrivals.sort((a, b) => a.atMs - b.atMs).map(({ record }) => record);
  let undecided = 0;
  for (let from = 0; from < all.length; from += RECORDS_PER_CALL) {
    const records = all.slice(from, from + RECORDS_PER_CALL);
    const { results } = await node.call<Answer>('ProposeMany', { records, wait: '30s' }, 60_000);
    const refused = results.find(({ proposal }) => proposal === undefined);
    if (refused !== undefined) throw new Error(`A payment was refused: ${JSON.stringify(refused)}`);
    undecided += results.filter(({ proposal }) => !/^(?:APPROVED|REJECTED)$/.test(proposal!.decision ?? '')).length;
  }
  return undecided / all.length;
}
