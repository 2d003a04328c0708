// Scans the records of a block, and checks the key and the kind behind the data of each. Its twin is `readRecord` in
// src/app/record-format.ts. src/kernels/wasm/record-scan.ts writes the arguments.
import { plainTextEnd, scanRecord } from './record-scan';
import { sha3Each } from './sha3';

const UNSURE = -1;
const MAX_KEY_BYTES = 128, DIGEST_BYTES = 32, RATE = 136;
/** The eight bytes `,"key":"`. */
const KEY_START: u64 = 0x223a2279656b222c;

@unmanaged
class Scan {
  dataAt: i32;
  levels: i32;
  names: i32;
  slots: i32;
  /** The bytes that end each record, and those that are hashed before each key. */
  tail: i32;
  tailBytes: i32;
  keyHead: i32;
  keyHeadBytes: i32;
  tags: i32;
  values: i32;
  longNumbers: i32;
  /** Room for each record's key: its length, two blocks of SHA-3, and its digest. */
  keyLengths: i32;
  keys: i32;
  digests: i32;
}

/** The field `sender` of a proposal stands before its body. */
@unmanaged
class Entry {
  body: i32;
  end: i32;
  senderBytes: i32;
  result: i32;
}

@inline
function entryAt(entries: i32, i: i32): Entry {
  return changetype<Entry>(entries + (i << 4));
}

/** The length of the key, which is 0 without one, or UNSURE. */
function keyBytesOf(scan: Scan, entry: Entry): i32 {
  const dataEnd = entry.body + entry.result, tail = entry.end - scan.tailBytes, bytes = tail - dataEnd - 9;
  if (tail < dataEnd || memory.compare(tail, scan.tail, scan.tailBytes) !== 0) return UNSURE;
  if (tail === dataEnd) return entry.senderBytes === 0 ? 0 : UNSURE;
  if (entry.senderBytes !== DIGEST_BYTES || bytes < 1 || bytes > MAX_KEY_BYTES) return UNSURE;
  return load<u64>(dataEnd) === KEY_START && plainTextEnd(dataEnd + 7) === tail ? bytes : UNSURE;
}

/** Scans the records from `from` on. It stops after one that has numbers which the host must check. Returns the next record. */
export function scanRecords(settings: i32, entries: i32, from: i32, count: i32): i32 {
  const scan = changetype<Scan>(settings);
  let next = from, keyCount = 0, keysEnd = scan.keys;
  do {
    const entry = entryAt(entries, next), row = scan.slots * next++;
    entry.result = scanRecord(
      entry.body, scan.dataAt, scan.levels, scan.names, scan.slots, scan.tags + row, scan.values + 8 * row, scan.longNumbers,
    );
    const bytes = entry.result < 0 ? 0 : keyBytesOf(scan, entry);
    if (bytes === UNSURE) entry.result = UNSURE;
    if (bytes <= 0) continue;
    memory.copy(keysEnd + scan.keyHeadBytes, entry.body + entry.result + 8, bytes);
    store<i32>(scan.keyLengths + 4 * keyCount++, bytes);
    keysEnd += RATE * ((scan.keyHeadBytes + bytes) / RATE + 1);
  } while (next < count && load<i32>(scan.longNumbers) === 0);
  sha3Each(scan.keyHead, scan.keyHeadBytes, scan.keyLengths, keyCount, scan.keys, scan.digests);
  for (let i = from, digest = scan.digests; i < next; i++) {
    const entry = entryAt(entries, i);
    if (entry.result < 0 || entry.senderBytes === 0) continue;
    if (memory.compare(digest, entry.body - DIGEST_BYTES, DIGEST_BYTES) !== 0) entry.result = UNSURE;
    digest += DIGEST_BYTES;
  }
  return next;
}
