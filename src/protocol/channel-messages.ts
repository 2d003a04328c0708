/**
 * The messages between validators outside the consensus. Their first byte is no kind of `messages.ts`, so a node without the channel
 * discards them, and keeps the session.
 */
import { concatBytes } from '../common/bytes.ts';

/** First byte of every message of the channel. */
export const CHANNEL_KIND = 128;
/** The body of one request or answer: a piece of 1 MiB, and room for what describes it. */
export const MAX_CHANNEL_BODY_BYTES = 1024 * 1024 + 64 * 1024;
/** One announcement of features. */
const MAX_ANNOUNCEMENT_BYTES = 2048;
/** The name of a feature ends with its version, as in `snapshots/1`. */
export const FEATURE_NAME = /^[a-z][a-z0-9-]{0,31}\/[1-9][0-9]{0,3}$/;

export type ChannelMessage =
  /** The features of the sender. `asks`: the sender wants the announcement of the receiver. */
  | { readonly type: 'announce'; readonly asks: boolean; readonly features: readonly string[] }
  | { readonly type: 'request'; readonly id: number; readonly feature: string; readonly body: Uint8Array }
  | { readonly type: 'answer'; readonly id: number; readonly body: Uint8Array }
  /** `busy`: the sender is over its budget, so the request may be sent again. `none`: the sender has no answer. */
  | { readonly type: 'busy' | 'none'; readonly id: number };

/** Second byte of a message. An announcement continues with one byte for `asks`, the others with a little-endian u32 for `id`. */
const TYPE = { announce: 1, request: 2, answer: 3, busy: 4, none: 5 } as const;
const HEAD_BYTES = 6;

export function encodeChannelMessage(message: ChannelMessage): Uint8Array {
  if (message.type === 'announce') {
    const names = new TextEncoder().encode(message.features.join(' '));
    return concatBytes(Uint8Array.of(CHANNEL_KIND, TYPE.announce, Number(message.asks)), names);
  }
  const head = Uint8Array.of(CHANNEL_KIND, TYPE[message.type], 0, 0, 0, 0);
  new DataView(head.buffer).setUint32(2, message.id, true);
  if (message.type === 'answer') return concatBytes(head, message.body);
  if (message.type !== 'request') return head;
  const name = new TextEncoder().encode(message.feature);
  return concatBytes(head, Uint8Array.of(name.length), name, message.body);
}

/** Decodes a message; its body is a view of `bytes`. Undefined if the message is malformed, too large, or of a later release. */
export function decodeChannelMessage(bytes: Uint8Array): ChannelMessage | undefined {
  if (bytes[1] === TYPE.announce) {
    if (bytes.length < 3 || bytes.length > MAX_ANNOUNCEMENT_BYTES) return undefined;
    const names = new TextDecoder().decode(bytes.subarray(3)).split(' ');
    return { type: 'announce', asks: bytes[2] === 1, features: names.filter((name) => FEATURE_NAME.test(name)) };
  }
  if (bytes.length < HEAD_BYTES) return undefined;
  const id = new DataView(bytes.buffer, bytes.byteOffset).getUint32(2, true);
  const bodyAt = bytes[1] === TYPE.request ? HEAD_BYTES + 1 + (bytes[HEAD_BYTES] ?? 0) : HEAD_BYTES;
  if (bodyAt > bytes.length || bytes.length - bodyAt > MAX_CHANNEL_BODY_BYTES) return undefined;
  const body = bytes.subarray(bodyAt);
  switch (bytes[1]) {
    case TYPE.request:
      return { type: 'request', id, feature: new TextDecoder().decode(bytes.subarray(HEAD_BYTES + 1, bodyAt)), body };
    case TYPE.answer:
      return { type: 'answer', id, body };
    case TYPE.busy:
      return { type: 'busy', id };
    case TYPE.none:
      return { type: 'none', id };
    default:
      return undefined;
  }
}
