/**
 * The lines of the file of a period, as section 16 of docs/protocol.md defines them. This folder reads that file, and runs in a browser too.
 * Each line has one spelling. The node writes it with these functions, and the verifier writes it again from proved values and compares.
 * So no other parser can read anything else from it.
 */
import { RECEIPT } from '../../app/application.ts';
import { recordKindOf } from '../../app/decision-rules.ts';
import { checkedKindOf } from '../../app/record-format.ts';
import { toHex } from '../../common/bytes.ts';
import { PqError } from '../../common/errors.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import type { ExecutedDecision } from '../../protocol/blocks/commit.ts';
import { cursorText } from '../../protocol/cursor.ts';
import type { DecisionRules, Proposal } from '../../protocol/types.ts';
import { toBase64 } from '../http/json-outcome.ts';

export const PERIOD_FORMAT = 'pq-period';
export const PERIOD_VERSION = 1;
/** Characters of a line. The largest record fits, even if each of its characters needs an escape. */
export const MAX_LINE_LENGTH = 8 * 1024 * 1024;
/** Some readers end a line at one of these characters, and terminals obey the others. */
const ESCAPED = /[\x7f-\x9f\u2028\u2029]/g;

/** Milliseconds since 1970. A period leaves out `untilMs` itself. */
export interface Times {
  readonly sinceMs: number;
  readonly untilMs: number;
}

/** The content of the line of a decision within the period. */
export interface DecisionLine {
  readonly decided: ExecutedDecision;
  readonly commit: number;
  readonly position: number;
  readonly timeMs: number;
  /** `text`: the canonical text of the record. */
  readonly submitted?: { readonly text: string; readonly salt: Uint8Array; readonly expiryMs: number } | undefined;
  /** Beside a leaf, it shows that the proposal is no record. */
  readonly head?: Uint8Array | undefined;
  /** A faulty member can propose bytes that only claim to be a record. They show that no record is withheld. An approved part of an amendment has its bytes too. */
  readonly proposal?: Uint8Array | undefined;
}

export function isWithin({ sinceMs, untilMs }: Times, timeMs: number): boolean {
  return sinceMs <= timeMs && timeMs < untilMs;
}

export function timeText(ms: number): string {
  return new Date(ms).toISOString();
}

export function firstLine(chainId: string, { sinceMs, untilMs }: Times): string {
  const times = { since: timeText(sinceMs), until: timeText(untilMs) };
  return JSON.stringify({ format: PERIOD_FORMAT, version: PERIOD_VERSION, chainId, ...times });
}

/** `commit`: the last one that the file proves. `epoch`: the newest one that its chain reaches. */
export function lastLine(commit: number, epoch: number): string {
  return JSON.stringify({ end: { commit, epoch } });
}

/** `bytes`: the entry in a sealed segment, or else the leaf. A decision outside the period has no `content`. */
export function decisionLine(name: 'entry' | 'leaf', bytes: Uint8Array, content?: DecisionLine): string {
  const proof = `"${name}":"${toBase64(bytes)}"}`;
  if (content === undefined) return `{${proof}`;
  const { decided, timeMs, submitted, head, proposal } = content;
  let line = `{"id":"${toHex(decided.id)}","cursor":"${cursorText(content)}","decideTime":"${timeText(timeMs)}",`;
  line += `"decision":"${decided.decision}","reason":"${decided.reason}","accepted":${isAccepted(decided)},`;
  if (submitted !== undefined) {
    const text = submitted.text.replace(ESCAPED, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
    line += `"record":${text},"salt":"${toBase64(submitted.salt)}","expireTime":"${timeText(submitted.expiryMs)}",`;
  } else if (head !== undefined) line += `"head":"${toBase64(head)}",`;
  else if (proposal !== undefined) line += `"proposal":"${toBase64(proposal)}",`;
  return line + proof;
}

/** True if a record's text, salt and expiry give the id of this proposal, in a chain with these rules. */
export function isRecord(kernels: Kernels, rules: DecisionRules, proposal: Proposal): boolean {
  const kind = checkedKindOf(kernels, proposal);
  return kind !== undefined && proposal.kind === recordKindOf(rules, kind);
}

export function isAccepted({ decision, receipt }: ExecutedDecision): boolean {
  return decision === 'APPROVED' && receipt === RECEIPT.OK;
}

/**
 * Splits the bytes of a period's file into lines, for `verifyPeriod`. Throws `PERIOD_FORMAT` for a line that is too long.
 *
 * @example
 * const period = await verifier.verifyPeriod(linesOf(createReadStream('december.jsonl')));
 */
export async function* linesOf(chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): AsyncGenerator<string> {
  const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
  let rest = '';
  for await (const chunk of chunks) {
    const lines = decoder.decode(chunk, { stream: true }).split('\n');
    lines[0] = rest + lines[0];
    rest = lines.pop()!;
    for (const line of lines) yield line;
    if (rest.length > MAX_LINE_LENGTH) throw unreadable(`It has more than ${MAX_LINE_LENGTH} characters`);
  }
  yield rest + decoder.decode();
}

export function unreadable(why: string): PqError {
  return new PqError('PERIOD_FORMAT', `${why}: use the file of pq proof --since, without any change.`);
}
