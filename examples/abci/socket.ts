/** The socket protocol of ABCI. Each message has its length before it, as an unsigned varint. Answers come in the order of the calls. */
import { connect, type NetConnectOpts, type Socket } from 'node:net';
import { BinaryWriter } from 'cosmjs-types/binary';
import { Request, Response } from 'cosmjs-types/tendermint/abci/types';

type Method = keyof Request & keyof Response;

const MAX_ANSWER_BYTES = 64 * 1024 * 1024;
const MAX_LENGTH_BYTES = 5;

export class AbciSocket {
  readonly #socket: Socket;
  readonly #timeoutMs: number;
  readonly #waiting: PromiseWithResolvers<Response>[] = [];
  #unread = Buffer.alloc(0);

  constructor(address: NetConnectOpts, timeoutMs = 120_000) {
    this.#timeoutMs = timeoutMs;
    this.#socket = connect(address).setNoDelay();
    this.#socket.on('error', () => this.#fail()).on('close', () => this.#fail());
    this.#socket.on('data', (bytes: Buffer) => {
      try {
        this.#read(bytes);
      } catch (error) {
        this.#socket.destroy(error as Error);
      }
    });
  }

  async call<M extends Method>(method: M, fields: object): Promise<NonNullable<Response[M]>> {
    const bytes = Buffer.concat([framed({ [method]: fields }), framed({ flush: {} })]);
    const answer = Promise.withResolvers<Response>();
    this.#waiting.push(answer);
    if (this.#socket.destroyed) this.#fail();
    else this.#socket.write(bytes);
    const timer = setTimeout(() => this.#socket.destroy(new Error(`${method} took too long`)), this.#timeoutMs);
    const response = await answer.promise.finally(() => clearTimeout(timer));
    if (response[method] === undefined) throw new Error(`${method} has failed: ${response.exception?.error}`);
    return response[method];
  }

  close(): void {
    this.#socket.destroy();
  }

  #fail(): void {
    const reason = this.#socket.errored?.message ?? 'closed';
    const error = new Error(`The socket of the application has failed (${reason}): restart it and this member.`);
    for (const { reject } of this.#waiting.splice(0)) reject(error);
  }

  #read(bytes: Buffer): void {
    this.#unread = Buffer.concat([this.#unread, bytes]);
    for (;;) {
      const start = this.#unread.subarray(0, MAX_LENGTH_BYTES).findIndex((byte) => byte < 128) + 1;
      if (start === 0 && this.#unread.length < MAX_LENGTH_BYTES) return;
      const length = this.#unread.subarray(0, start).reduceRight((sum, byte) => sum * 128 + (byte & 127), 0);
      if (start === 0 || length > MAX_ANSWER_BYTES) throw new Error('an answer is too large');
      if (this.#unread.length < start + length) return;
      const response = Response.decode(new Uint8Array(this.#unread.subarray(start, start + length)));
      this.#unread = this.#unread.subarray(start + length);
      if (response.flush === undefined) this.#waiting.shift()?.resolve(response);
    }
  }
}

function framed(request: object): Uint8Array {
  const body = Request.encode(Request.fromPartial(request)).finish();
  return BinaryWriter.create().bytes(body).finish();
}
