/**
 * A validator's memory over millions of records, which come as fast as it decides them. Each record has a new key and one of a million
 * customers. Their times advance by half a second, so five million records span 29 days. Counts are deleted by the node's clock,
 * so the windows keep all of them. A real network holds as many if it decides five million records within its longest window.
 */
import { randomInt } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { RecordsClient } from '../consensus/records/load.ts';
import { RecordsNetwork } from '../consensus/records/network.ts';
import { recordJson } from '../consensus/records/workload.ts';
import { PQ } from './cards.ts';

const CUSTOMERS = 1_000_000;
const RECORD_MS = 500;
/** Records between two printed lines. */
const LINE_RECORDS = 250_000;
/** Time between two readings of the memory. */
const READING_MS = 1000;

export interface MemoryRun {
  readonly records: number;
  readonly validators: number;
  readonly firstPort: number | undefined;
}

/** Lets the windows count by the records' own times, however old. */
async function useRecordTimes(_home: string, file: string): Promise<void> {
  writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), time: 'time', late: 'any' }));
}

/** Prints the private memory of the largest validator: the lowest and highest reading since the previous line. */
export function printMemory({ records, validators, firstPort }: MemoryRun): Promise<void> {
  const firstMs = Date.now() - records * RECORD_MS;
  const recordOf = (i: number): string =>
    recordJson(i, true)
      .replace(/Customer \d+/, `Customer ${randomInt(CUSTOMERS)}`)
      .replace('"data":{', `"data":{"time":"${new Date(firstMs + i * RECORD_MS).toISOString()}",`);
  const policy = { trees: 100, isNative: true, hasWindows: true, prepare: useRecordTimes };
  return RecordsNetwork.run({ pq: PQ, validators, firstPort, ...policy }, async (network) => {
    const client = await RecordsClient.connect(network, 'memory', recordOf);
    for (let sent = 0; sent < records;) {
      const count = Math.min(LINE_RECORDS, records - sent);
      const readings = [network.anonymousMb()];
      const timer = setInterval(() => readings.push(network.anonymousMb()), READING_MS);
      const beganMs = performance.now();
      const approved = await client.saturate(count).finally(() => clearInterval(timer));
      const perSecond = Math.round((1000 * approved) / (performance.now() - beganMs));
      const range = `${Math.round(Math.min(...readings))} to ${Math.round(Math.max(...readings))} MB`;
      sent += count;
      console.log(`${sent} records: ${range} (${approved} approved, ${perSecond} a second)`);
    }
  });
}
