import { crc32 } from 'node:zlib';
import { addToFilter, filterBytesFor, keyHashOf } from '../../../src/member/windows/pages/key-filter.ts';
import { Run, RunCursor, runName } from '../../../src/member/windows/pages/run.ts';

/** Writes a run again with one guide, as releases up to 0.11.0 did, and with one entry in each block. Returns its facts. */
export function rewriteInFormat2(files, facts) {
  const filter = Buffer.alloc(filterBytesFor(facts.entries));
  const blocks = [];
  const index = [];
  let blockBytes = 0;
  for (const cursor = new RunCursor(new Run(files, facts)); !cursor.isDone; cursor.next()) {
    const block = Buffer.from(cursor.bytes.buffer.subarray(cursor.at, cursor.bytes.endOf(cursor.at)));
    const head = Buffer.alloc(10);
    head.writeUInt32LE(crc32(block), head.writeUIntLE(blockBytes, 0, 6));
    addToFilter(new DataView(filter.buffer), filter.length, keyHashOf(block, 0));
    blocks.push(block);
    index.push(head, block.subarray(0, 1 + block[0]));
    blockBytes += block.length;
  }
  const guide = Buffer.concat([filter, ...index]);
  const { number, entries, earliestMs } = facts;
  files.remove(runName(number));
  files.write(runName(number), 0, Buffer.concat([...blocks, guide]));
  const sizes = { blockBytes, filterBytes: filter.length, indexBytes: guide.length - filter.length };
  return { number, entries, earliestMs, blocks: entries, crc: crc32(guide), ...sizes };
}
