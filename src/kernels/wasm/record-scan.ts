/** The scan of records on the WebAssembly core, in the layout of `assembly/record-scan.ts`. One instance serves all plans. */
import { type PlannedName, type RecordScanKernel, SCAN, type ScanPlan, TEXT_START } from '../record-scan.ts';
import type { WasmInstance } from './instance.ts';

const ENTRY_BYTES = 16;
/** The zeros behind a record. */
const PADDING = 32;
/** A number that the host checks has at least four bytes, such as `1e-7`, and its entry has twelve. */
const LONG_NUMBERS_BYTES = 3 * TEXT_START + 16;
const ENCODER = new TextEncoder();

/** The scan throws `WASM_MEMORY`. */
export function wasmRecordScan(instance: WasmInstance): RecordScanKernel {
  const recordAt = instance.heapBase;
  const longsAt = recordAt + TEXT_START + PADDING;
  const valuesAt = longsAt + LONG_NUMBERS_BYTES;
  const encoded = new WeakMap<ScanPlan, Uint8Array>();
  let loaded: ScanPlan | undefined;
  return (plan, bytes, from, rows, at) => {
    const { slots } = plan;
    const tagsAt = valuesAt + 8 * slots;
    const planAt = tagsAt + 8 * Math.ceil(slots / 8);
    if (plan !== loaded) {
      if (!encoded.has(plan)) encoded.set(plan, encodePlan(plan));
      instance.reserve(planAt + encoded.get(plan)!.length);
      instance.u8.set(encoded.get(plan)!, planAt);
      loaded = plan;
    }
    if (bytes.length >= TEXT_START || from >= bytes.length) return SCAN.UNSURE;
    const { u8, i32, f64 } = instance;
    u8.set(bytes, recordAt);
    u8.fill(0, recordAt + bytes.length, recordAt + bytes.length + PADDING);
    const end = instance.exports.scanRecord(recordAt, from, plan.levels, planAt, slots, tagsAt, valuesAt, longsAt);
    if (end < 0) return end;
    for (let left = i32[longsAt >>> 2]!, entry = (longsAt >>> 2) + 1; left > 0; left--, entry += 3) {
      let text = '';
      for (let i = i32[entry]!; i < i32[entry + 1]!; i++) text += String.fromCharCode(u8[i]!);
      const value = Number(text);
      if (!(Math.abs(value) <= Number.MAX_SAFE_INTEGER) || String(value) !== text) return SCAN.UNSURE;
      if (i32[entry + 2]! >= 0) f64[(valuesAt >>> 3) + i32[entry + 2]!] = value;
    }
    const { tags, values } = rows;
    for (let slot = 0; slot < slots; slot++) {
      tags[at + slot] = u8[tagsAt + slot]!;
      values[at + slot] = f64[(valuesAt >>> 3) + slot]!;
    }
    return end;
  };
}

/** The lists of entries come first, and then the names. */
function encodePlan({ members }: ScanPlan): Uint8Array {
  const lists = [members];
  const offsets = new Map<readonly PlannedName[], number>();
  let end = 0;
  // The loop also visits the entries that are added while it runs.
  for (const list of lists) {
    offsets.set(list, end);
    end += ENTRY_BYTES * (list.length + 1);
    for (const each of list) if (each.members !== undefined) lists.push(each.members);
  }
  const names = new Map(lists.flat().map((each) => [each, ENCODER.encode(`${JSON.stringify(each.name)}:`)]));
  const bytes = new Uint8Array(names.values().reduce((sum, { length }) => sum + length, end));
  const words = new Int32Array(bytes.buffer, 0, end / 4);
  for (const [list, offset] of offsets) {
    for (const [i, each] of list.toSorted((a, b) => (a.name < b.name ? -1 : 1)).entries()) {
      const name = names.get(each)!;
      words.set(
        [end, name.length, each.slot, each.members ? offsets.get(each.members)! : 0],
        (offset + ENTRY_BYTES * i) / 4,
      );
      bytes.set(name, end);
      end += name.length;
    }
  }
  return bytes;
}
