/**
 * The part of ZeroMQ's wire protocol (ZMTP 3.0, RFC 23) that SERVER and CLIENT sockets with the NULL mechanism need.
 *
 * docs/architecture.md, "Transport", says why validators do not use libzmq.
 */
import type { Socket } from 'node:net';
import { WRITE_BYTES_MAX } from './constants.ts';
import type { SendResult } from './wire/wire.ts';

/** Bits of the first byte of a frame. MORE, bit 0, is for multipart messages, which CLIENT and SERVER do not have. */
const LONG = 2;
const COMMAND = 4;

const GREETING_BYTES = 64;
const MECHANISM_OFFSET = 12;
const MECHANISM_BYTES = 20;
const READY = Buffer.from('\x05READY', 'latin1');

/** The listening side of a connection is a SERVER socket, the dialing side a CLIENT socket. */
type SocketType = 'SERVER' | 'CLIENT';

/** Signature, version 3.0, mechanism. */
export const GREETING = Buffer.alloc(GREETING_BYTES);
GREETING[0] = 0xff;
GREETING[9] = 0x7f;
GREETING[10] = 3;
GREETING.write('NULL', MECHANISM_OFFSET, 'latin1');

/** The answer of a socket of this type to the peer's greeting. */
export function readyOf(type: SocketType): Buffer {
  return commandOf(Buffer.concat([READY, socketType(type)]));
}

function socketType(type: SocketType): Buffer {
  return Buffer.from(`\x0bSocket-Type\0\0\0${String.fromCharCode(type.length)}${type}`, 'latin1');
}

function commandOf(body: Buffer): Buffer {
  return Buffer.concat([Buffer.from([COMMAND, body.length]), body]);
}

/**
 * Frames up to this size are written from one buffer, because a new buffer for each frame keeps the garbage collector busy. The limit is
 * low, because a connection that is blocked keeps the whole buffer.
 */
const SHARED_FRAME_BYTES = 16 * 1024;
let sharedFrame = Buffer.allocUnsafeSlow(SHARED_FRAME_BYTES);

/** Sends a message, given in parts, unless too much waits for the operating system already. Do not change the parts afterwards. */
export function sendMessage(socket: Socket, parts: readonly Uint8Array[]): SendResult {
  if (socket.writableLength > WRITE_BYTES_MAX) return 'full';
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  const headBytes = length < 256 ? 2 : 9;
  const frameBytes = headBytes + length;
  if (frameBytes > SHARED_FRAME_BYTES) {
    // The operating system collects the parts itself.
    const head = Buffer.allocUnsafe(headBytes);
    writeHead(head, length);
    socket.cork();
    socket.write(head);
    for (const part of parts) socket.write(part);
    socket.uncork();
    return 'ok';
  }
  const isShared = socket.writableLength === 0;
  const frame = isShared ? sharedFrame.subarray(0, frameBytes) : Buffer.allocUnsafe(frameBytes);
  writeHead(frame, length);
  // Copying short parts into one buffer costs less than handing over several.
  let at = headBytes;
  for (const part of parts) {
    frame.set(part, at);
    at += part.length;
  }
  socket.write(frame);
  // If the operating system did not take the whole frame at once, the socket still needs the buffer.
  if (isShared && socket.writableLength > 0) sharedFrame = Buffer.allocUnsafeSlow(SHARED_FRAME_BYTES);
  return 'ok';
}

function writeHead(frame: Buffer, length: number): void {
  if (length < 256) frame.writeUInt16BE(length);
  else {
    frame[0] = LONG;
    frame.writeUInt32BE(0, 1);
    frame.writeUInt32BE(length, 5);
  }
}

export interface ZmtpHandlers {
  /** The peer speaks ZMTP 3. Send it the result of {@link readyOf}. */
  onGreeting(): void;
  /** The peer is a socket of the expected type. Messages follow. */
  onReady(): void;
  /** Returns false to end the reading. */
  onMessage(message: Buffer): boolean;
}

/** Reads what one peer sends. Holds one unfinished frame at most. */
export class ZmtpReader {
  readonly #peerType: Buffer;
  readonly #handlers: ZmtpHandlers;
  #stage: 'greeting' | 'ready' | 'messages' = 'greeting';
  readonly #head = Buffer.alloc(GREETING_BYTES);
  #headBytes = 0;
  #body: Buffer | undefined;
  #bodyBytes = 0;

  constructor(peer: SocketType, handlers: ZmtpHandlers) {
    this.#peerType = socketType(peer);
    this.#handlers = handlers;
  }

  /**
   * Reads the next bytes. A frame may have at most `frameBytesMax`. Returns false if the connection must be closed, because the peer breaks
   * the protocol or a handler wants no more.
   */
  read(chunk: Buffer, frameBytesMax: number): boolean {
    let at = 0;
    while (at < chunk.length) {
      if (this.#body === undefined) {
        at += this.#fillHead(chunk, at);
        if (this.#headBytes < this.#headNeeds()) continue;
        this.#headBytes = 0;
        if (this.#stage === 'greeting') {
          if (!this.#takeGreeting()) return false;
          continue;
        }
        const length = this.#bodyLength();
        if (length === undefined || length > frameBytesMax) return false;
        if (length > chunk.length - at) {
          this.#body = Buffer.allocUnsafe(length);
          this.#bodyBytes = 0;
          continue;
        }
        at += length;
        if (!this.#takeBody(chunk.subarray(at - length, at))) return false;
      } else {
        const copied = chunk.copy(this.#body, this.#bodyBytes, at);
        at += copied;
        this.#bodyBytes += copied;
        if (this.#bodyBytes < this.#body.length) continue;
        const body = this.#body;
        this.#body = undefined;
        if (!this.#takeBody(body)) return false;
      }
    }
    return true;
  }

  #headNeeds(): number {
    if (this.#stage === 'greeting') return GREETING_BYTES;
    return this.#headBytes > 0 && (this.#head[0]! & LONG) !== 0 ? 9 : 2;
  }

  /** Copies one byte of a frame first: it says how long the head is. */
  #fillHead(chunk: Buffer, at: number): number {
    const wanted = this.#headBytes === 0 && this.#stage !== 'greeting' ? 1 : this.#headNeeds() - this.#headBytes;
    const copied = chunk.copy(this.#head, this.#headBytes, at, at + wanted);
    this.#headBytes += copied;
    return copied;
  }

  #takeGreeting(): boolean {
    const mechanism = GREETING.subarray(MECHANISM_OFFSET, MECHANISM_OFFSET + MECHANISM_BYTES);
    const isSpoken =
      this.#head[0] === 0xff &&
      (this.#head[9]! & 1) === 1 &&
      this.#head[10]! >= 3 &&
      mechanism.equals(this.#head.subarray(MECHANISM_OFFSET, MECHANISM_OFFSET + MECHANISM_BYTES));
    if (!isSpoken) return false;
    this.#stage = 'ready';
    this.#handlers.onGreeting();
    return true;
  }

  /** Length of the frame's body. Undefined if a frame with this head may not come now. */
  #bodyLength(): number | undefined {
    const flags = this.#head[0]!;
    if ((flags & ~LONG) !== (this.#stage === 'ready' ? COMMAND : 0)) return undefined;
    return (flags & LONG) === 0 ? this.#head[1]! : Number(this.#head.readBigUInt64BE(1));
  }

  #takeBody(body: Buffer): boolean {
    if (this.#stage === 'messages') return this.#handlers.onMessage(body);
    if (!body.subarray(0, READY.length).equals(READY) || !body.includes(this.#peerType)) return false;
    this.#stage = 'messages';
    this.#handlers.onReady();
    return true;
  }
}
