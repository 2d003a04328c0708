/** The memory that a merge of large runs needs. It writes them into a folder, which must have room for twice their size. */
import { readFileSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type RunFacts, RunWriter } from '../../src/member/windows/pages/run.ts';
import { RunDirectory } from '../../src/member/windows/pages/run-directory.ts';
import { RunLog } from '../../src/member/windows/pages/run-log.ts';

const RUNS = 4;
/** A group with one page of 28 numbers. */
const ENTRY_BYTES = 12 + 5 + 24 + 8 * 28;

const privateMb = (): number => Number(/RssAnon:\s+(\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))![1]) / 1024;

/** Returns the highest rise of the private memory from the opening of the runs to the end of their merge, in MB. */
export async function mergeRiseMb(folder: string, bytes: number): Promise<number> {
  const disk = new RunDirectory(folder);
  const entries = Math.ceil(bytes / ENTRY_BYTES / RUNS);
  const pages = [{ series: 1, span: 0, untilMs: 1, numbers: Array<number>(28).fill(1) }];
  const key = Buffer.alloc(12);
  const list: RunFacts[] = [];
  for (let run = 0; run < RUNS; run++) {
    const writer = new RunWriter(disk, run + 1);
    for (let i = 0; i < entries; i++) {
      key.writeUInt32BE(RUNS * i + run);
      writer.add(key.toString('latin1'), pages);
    }
    list.push(writer.finish()!.facts);
  }
  const beforeMb = privateMb();
  const log = new RunLog(disk, list);
  let highestMb = beforeMb;
  while (log.mergeStep({ passedMs: 0, onDeleted: () => {} })) {
    highestMb = Math.max(highestMb, privateMb());
    await nextTurn();
  }
  log.close();
  if (log.list[0]?.entries !== RUNS * entries) throw new Error('The runs were not merged.');
  return highestMb - beforeMb;
}
