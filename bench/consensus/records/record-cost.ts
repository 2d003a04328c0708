/** The whole processor time of a record: that of rounds, threads, child processes and deferred writes too. */
import { setTimeout as delay } from 'node:timers/promises';
import type { RecordsClient } from './load.ts';

const [WARM_RECORDS, TURN_RECORDS, TURNS] = [40_000, 10_000, 8];
const QUICK_SHARE = 0.025;
/** Windows and the archive write their changes within this time. Milliseconds. */
const SETTLE_MS = 6000;

/**
 * Microseconds for one approved record in one validator, for each client's network. Each network runs as fast as it can in its turns. Its
 * clock runs during the others' turns too, so work that it defers counts.
 */
export async function costsInTurns(clients: readonly RecordsClient[], isQuick: boolean): Promise<number[]> {
  const share = isQuick ? QUICK_SHARE : 1;
  const settledCpuMs = async (): Promise<number[]> => {
    await delay(SETTLE_MS);
    return Promise.all(clients.map((client) => client.cpuMs()));
  };
  for (const client of clients) await client.saturate(share * WARM_RECORDS);
  const before = await settledCpuMs();
  const approved = clients.map(() => 0);
  for (let turn = 0; turn < TURNS; turn++) {
    const order = [...clients.entries()];
    for (const [i, client] of turn % 2 === 0 ? order : order.reverse()) {
      const [beganMs, cpuMs] = [performance.now(), await client.cpuMs()];
      const count = await client.saturate(share * TURN_RECORDS);
      const [perSecond, us] = [count / (performance.now() - beganMs), ((await client.cpuMs()) - cpuMs) / count];
      process.stderr.write(
        `  ${client.name}: ${count} approved, ${Math.round(1000 * perSecond)}/s, ${Math.round(1000 * us)} µs\n`,
      );
      approved[i]! += count;
    }
  }
  return (await settledCpuMs()).map((cpuMs, i) => (1000 * (cpuMs - before[i]!)) / approved[i]!);
}
