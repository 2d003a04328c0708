/** The node's half of the client protocol: answers and pushes, encoded by the node, read by the client. */
import { PqError } from '../errors.ts';
import { DECISION_LEAF_BYTES, decisionLeaf, decodeDecisionLeaf } from '../protocol/blocks/commit.ts';
import { DECISION, REASON } from '../protocol/types.ts';
import { MessageReader, MessageWriter } from './codec.ts';
import type { NodeEvent, NodeStats } from './events.ts';
import type { LearnedState } from './learning.ts';
import {
  type CountedVote,
  finishMessage,
  ID_BYTES,
  KIND,
  MAX_ANSWER_EVIDENCE,
  MAX_ERROR_CODE_BYTES,
  MAX_ERROR_MESSAGE_BYTES,
  MAX_PUSH_DECISIONS,
  MAX_SUBMIT_PROPOSALS,
  type NodeMessage,
  type NodeStatus,
  openMessage,
  type Refusal,
  requireAtMost,
  type Submitted,
  TOPICS,
} from './messages.ts';
import { receivedStatusOf, sentStatusOf } from './node-problems.ts';
import { decodeJson, encodeParts, PartAssembler } from './parts.ts';

/** Encodes a message for a client. A long answer becomes several messages: send them in order. */
export function encodeNodeMessage(message: NodeMessage): Uint8Array[] {
  switch (message.kind) {
    case 'certificate':
      return encodeParts(KIND.CERTIFICATE, message.requestId, message.certificate);
    case 'proof':
      return encodeParts(KIND.PROOF, message.requestId, message.proof);
    case 'epochs':
      return encodeParts(KIND.EPOCHS, message.requestId, message.epochs);
    case 'evidence':
      return encodeParts(KIND.EVIDENCE, message.requestId, packed(message.evidence));
    case 'stats':
      return encodeParts(KIND.STATS, message.requestId, json(message.stats));
    case 'status':
      return encodeParts(KIND.STATUS, message.requestId, json(sentStatusOf(message.status)));
    case 'hallucinations':
      return encodeParts(KIND.HALLUCINATIONS, message.requestId, json({ states: message.states }));
    case 'votes':
      return encodeParts(KIND.VOTES, message.requestId, json({ votes: message.votes }));
    case 'event':
      return encodeParts(KIND.EVENT, message.requestId, jsonOf(message.event));
    default:
      return [encodeShort(message)];
  }
}

type LongKind =
  | 'certificate'
  | 'proof'
  | 'epochs'
  | 'evidence'
  | 'stats'
  | 'status'
  | 'hallucinations'
  | 'votes'
  | 'event';
type ShortMessage = Exclude<NodeMessage, { kind: LongKind }>;

function encodeShort(message: ShortMessage): Uint8Array {
  const writer = new MessageWriter();
  switch (message.kind) {
    case 'submitted':
      writeSubmitted(writer.u8(KIND.SUBMITTED).u32(message.requestId), message);
      break;
    case 'decided': {
      const count = message.leaves.length / DECISION_LEAF_BYTES;
      requireAtMost(count, MAX_PUSH_DECISIONS);
      writer.u8(KIND.DECIDED).u64(message.index).u16(count).raw(message.leaves);
      break;
    }
    case 'certified':
      writer.u8(KIND.CERTIFIED).u64(message.index);
      break;
    case 'decision':
      writer.u8(KIND.DECISION).u32(message.requestId).u8(STATES.indexOf(message.answer.state));
      if ('index' in message.answer) {
        const { index, decided } = message.answer;
        writer.u64(index).raw(decisionLeaf(decided, decided.receipt));
      }
      break;
    case 'subscribed':
      writer.u8(KIND.SUBSCRIBED).u32(message.requestId);
      break;
    case 'error':
      writer.u8(KIND.ERROR).u32(message.requestId);
      writer.text(message.code, MAX_ERROR_CODE_BYTES).text(message.message, MAX_ERROR_MESSAGE_BYTES);
      break;
  }
  return finishMessage(writer);
}

/** Kinds of messages that are sent in parts. */
const LONG: readonly number[] = [
  KIND.CERTIFICATE,
  KIND.PROOF,
  KIND.EPOCHS,
  KIND.EVIDENCE,
  KIND.STATS,
  KIND.STATUS,
  KIND.HALLUCINATIONS,
  KIND.VOTES,
  KIND.EVENT,
];
const STATES = ['unknown', 'pending', 'decided', 'certified'] as const;
const DECISION_NUMBERS: ReadonlySet<number> = new Set(Object.values(DECISION));
const REASON_NUMBERS: ReadonlySet<number> = new Set(Object.values(REASON));

/** Count u16 and the ids; then the number of refusals u16, and for each its place u16, code and message. */
function writeSubmitted(writer: MessageWriter, { ids, refusals }: Submitted): void {
  const count = ids.length / ID_BYTES;
  requireAtMost(count, MAX_SUBMIT_PROPOSALS);
  writer.u16(count).raw(ids).u16(refusals.size);
  for (const [place, { code, message }] of refusals) {
    writer.u16(place).text(code, MAX_ERROR_CODE_BYTES).text(message, MAX_ERROR_MESSAGE_BYTES);
  }
}

function readSubmitted(reader: MessageReader): Submitted {
  const ids = reader.raw(reader.count(MAX_SUBMIT_PROPOSALS) * ID_BYTES);
  const refusals = new Map<number, Refusal>();
  for (let left = reader.count(MAX_SUBMIT_PROPOSALS); left > 0; left--) {
    const place = reader.u16();
    refusals.set(place, { code: reader.text(MAX_ERROR_CODE_BYTES), message: reader.text(MAX_ERROR_MESSAGE_BYTES) });
  }
  return { ids, refusals };
}

/** Throws `CLIENT_ENUM` unless each of these leaves has a known decision and a known reason. */
function requireKnown(leaves: Uint8Array): Uint8Array {
  for (let at = ID_BYTES; at < leaves.length; at += DECISION_LEAF_BYTES) {
    if (!DECISION_NUMBERS.has(leaves[at]!) || !REASON_NUMBERS.has(leaves[at + 1]!)) unknownNumber();
  }
  return leaves;
}

/** Reads the messages of a node, and joins the parts of long answers. Each session needs its own. */
export class NodeMessageReader {
  readonly #parts = new PartAssembler();

  /** Returns the message that `bytes` is or completes; null while parts are missing. Throws `CLIENT_…` codes. */
  read(bytes: Uint8Array): NodeMessage | null {
    const reader = openMessage(bytes);
    const kind = reader.u8();
    if (LONG.includes(kind)) {
      const whole = this.#parts.add(kind, reader);
      return whole === null ? null : toLongMessage(kind, whole.requestId, whole.bytes);
    }
    const message = readShort(kind, reader);
    reader.end();
    return message;
  }
}

function toLongMessage(kind: number, requestId: number, bytes: Uint8Array): NodeMessage {
  if (kind === KIND.CERTIFICATE) return { kind: 'certificate', requestId, certificate: bytes };
  if (kind === KIND.PROOF) return { kind: 'proof', requestId, proof: bytes };
  if (kind === KIND.EPOCHS) return { kind: 'epochs', requestId, epochs: bytes };
  if (kind === KIND.EVIDENCE) return { kind: 'evidence', requestId, evidence: unpacked(bytes) };
  const value = decodeJson(bytes);
  if (kind === KIND.STATS) return { kind: 'stats', requestId, stats: value as unknown as NodeStats };
  if (kind === KIND.STATUS)
    return { kind: 'status', requestId, status: receivedStatusOf(value as unknown as NodeStatus) };
  if (kind === KIND.VOTES) return { kind: 'votes', requestId, votes: value.votes as unknown as CountedVote[] };
  if (kind === KIND.HALLUCINATIONS) {
    return { kind: 'hallucinations', requestId, states: value.states as unknown as LearnedState[] };
  }
  if (!TOPICS.some((topic) => topic === value.type)) throw new PqError('CLIENT_TOPIC', 'An event has no known type.');
  return { kind: 'event', requestId, event: value as unknown as NodeEvent };
}

function readShort(kind: number, reader: MessageReader): ShortMessage {
  switch (kind) {
    case KIND.SUBMITTED: {
      return { kind: 'submitted', requestId: reader.u32(), ...readSubmitted(reader) };
    }
    case KIND.DECIDED: {
      const index = reader.u64();
      const leaves = requireKnown(reader.raw(reader.count(MAX_PUSH_DECISIONS) * DECISION_LEAF_BYTES));
      return { kind: 'decided', index, leaves };
    }
    case KIND.CERTIFIED:
      return { kind: 'certified', index: reader.u64() };
    case KIND.DECISION: {
      const requestId = reader.u32();
      const state = STATES[reader.u8()] ?? unknownNumber();
      if (state === 'unknown' || state === 'pending') return { kind: 'decision', requestId, answer: { state } };
      const index = reader.u64();
      const decided = decodeDecisionLeaf(requireKnown(reader.raw(DECISION_LEAF_BYTES)));
      return { kind: 'decision', requestId, answer: { state, index, decided } };
    }
    case KIND.SUBSCRIBED:
      return { kind: 'subscribed', requestId: reader.u32() };
    case KIND.ERROR:
      return {
        kind: 'error',
        requestId: reader.u32(),
        code: reader.text(MAX_ERROR_CODE_BYTES),
        message: reader.text(MAX_ERROR_MESSAGE_BYTES),
      };
    default:
      throw new PqError('CLIENT_KIND', `No message of a node begins with ${kind}; the node speaks another version.`, {
        kind,
      });
  }
}

function unknownNumber(): never {
  throw new PqError('CLIENT_ENUM', 'A field contains an unknown number: the node may speak another version.');
}

/** Count u16, then each with its length. Throws `CLIENT_LIMIT`. */
function packed(pieces: readonly Uint8Array[]): Uint8Array {
  requireAtMost(pieces.length, MAX_ANSWER_EVIDENCE);
  const writer = new MessageWriter().u16(pieces.length);
  for (const piece of pieces) writer.bytes(piece);
  return writer.finish();
}

function unpacked(bytes: Uint8Array): Uint8Array[] {
  const reader = new MessageReader(bytes);
  const pieces = Array.from({ length: reader.count(MAX_ANSWER_EVIDENCE) }, () => reader.bytes(bytes.length));
  reader.end();
  return pieces;
}

/** Every subscriber gets the same event, and events can be long, so each is encoded once. */
const encodedEvents = new WeakMap<NodeEvent, Uint8Array>();

function jsonOf(event: NodeEvent): Uint8Array {
  const bytes = encodedEvents.get(event) ?? json(event);
  encodedEvents.set(event, bytes);
  return bytes;
}

function json(value: object): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(value));
}
