/** Cuts answers that are longer than one message into parts, and joins the parts again, within a bound. */

import { PqError } from '../common/errors.ts';
import { isJsonObject, parseJson } from '../common/json.ts';
import { MAX_BLOCK_BYTES } from '../protocol/constants.ts';
import { decodeText, type MessageReader, MessageWriter } from './codec.ts';

/** The longest answer to a client. A certificate of 128 signers that each list 100 commit votes has 1 MB. */
export const MAX_ANSWER_BYTES = MAX_BLOCK_BYTES + 1;
/** Bytes of an answer in one part: leaves room for the 13 bytes in front of them. */
export const PART_BYTES = 56 * 1024;

/** Each part: kind u8, request id u32, total u32, offset u32, bytes. Throws `CLIENT_ANSWER_BIG`. */
export function encodeParts(kind: number, requestId: number, answer: Uint8Array): Uint8Array[] {
  requireAnswerFits(answer.length);
  const parts: Uint8Array[] = [];
  for (let offset = 0; offset === 0 || offset < answer.length; offset += PART_BYTES) {
    const bytes = answer.subarray(offset, offset + PART_BYTES);
    parts.push(new MessageWriter().u8(kind).u32(requestId).u32(answer.length).u32(offset).raw(bytes).finish());
  }
  return parts;
}

interface Unfinished {
  readonly key: string;
  readonly answer: Uint8Array;
  held: number;
}

/** Holds at most one unfinished answer: parts of two answers are never mixed. Throws `CLIENT_PARTS`, `CLIENT_ANSWER_BIG`. */
export class PartAssembler {
  #unfinished: Unfinished | null = null;

  /** Takes one part, its kind already read; returns the answer once it is whole. */
  add(kind: number, reader: MessageReader): { requestId: number; bytes: Uint8Array } | null {
    const requestId = reader.u32();
    const total = reader.u32();
    const offset = reader.u32();
    const bytes = reader.rest();
    // The first part allocates memory for the whole answer. So it must be full: otherwise 14 bytes could cost a megabyte.
    const isFull = bytes.length === Math.min(PART_BYTES, total - offset);
    const unfinished = isFull ? this.#slot(`${kind} ${requestId} ${total}`, total, offset) : null;
    if (unfinished === null || offset !== unfinished.held) {
      this.#unfinished = null;
      throw new PqError('CLIENT_PARTS', 'A part of an answer is missing or out of order; ask again.', {
        offset,
        total,
      });
    }
    unfinished.answer.set(bytes, offset);
    unfinished.held += bytes.length;
    if (unfinished.held < total) return null;
    this.#unfinished = null;
    return { requestId, bytes: unfinished.answer };
  }

  #slot(key: string, total: number, offset: number): Unfinished {
    if (offset !== 0 && this.#unfinished?.key === key) return this.#unfinished;
    requireAnswerFits(total);
    this.#unfinished = { key, answer: new Uint8Array(total), held: 0 };
    return this.#unfinished;
  }
}

/** A JSON object. Throws `CLIENT_JSON`. */
export function decodeJson(bytes: Uint8Array): Readonly<Record<string, unknown>> {
  let value: unknown;
  try {
    value = parseJson(decodeText(bytes));
  } catch (cause) {
    throw new PqError('CLIENT_JSON', 'An answer is not JSON.', {}, cause);
  }
  if (!isJsonObject(value)) {
    throw new PqError('CLIENT_JSON', 'An answer is not a JSON object.');
  }
  return value;
}

function requireAnswerFits(length: number): void {
  if (length <= MAX_ANSWER_BYTES) return;
  throw new PqError('CLIENT_ANSWER_BIG', `An answer has ${length} bytes; at most ${MAX_ANSWER_BYTES} are sent.`, {
    length,
  });
}
