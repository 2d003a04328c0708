/**
 * The gate's connection to its server, over standard input and output. The SDK's own transport closes after a large result and rounds
 * long numbers, although the tool has run by then.
 */
import type { ChildProcessByStdio } from 'node:child_process';
import { once } from 'node:events';
import type { Readable, Writable } from 'node:stream';
import type { JSONRPCMessage, Transport } from '@modelcontextprotocol/client';
// On Windows, it also starts scripts such as `npx`.
import { spawn } from 'cross-spawn';

const MAX_MESSAGE_MB = 64;
const MAX_MESSAGE_CHARACTERS = MAX_MESSAGE_MB * 2 ** 20;
/** Of a longer message, only so many characters are kept at each end. Servers write the id at one of them. */
const END_CHARACTERS = 100;
const ID_AT_AN_END = /^\{(?:"jsonrpc":"2.0",)?"id":(\d+),|"id":(\d+)(?:,"jsonrpc":"2.0")?\}$/;
const TOO_LARGE = `The tool has run and answered, but the gate passes on no answer above ${MAX_MESSAGE_MB} MB. Do not repeat the call.`;
/** A server has this long to end after its input has ended, and again after SIGTERM. Milliseconds. */
const CLOSE_MS = 2000;

const { rawJSON } = JSON as unknown as { rawJSON(text: string): unknown };

/** The numbers of a result stay as they were written. */
function parseMessage(line: string): JSONRPCMessage {
  const message = JSON.parse(line);
  if (!('result' in message)) return message;
  const exact = (_: string, value: unknown, { source }: { source?: string } = {}): unknown =>
    typeof value === 'number' && source !== String(value) ? rawJSON(source!) : value;
  // The SDK would ignore an answer with a further field, or with a `_meta` of null.
  const { _meta, ...result } = JSON.parse(line, exact).result;
  return { jsonrpc: '2.0', id: message.id, result: { ...result, ...(_meta && { _meta }) } };
}

export class ServerProcess implements Transport {
  onmessage?: (message: JSONRPCMessage) => void;
  onerror?: (error: Error) => void;
  onclose?: () => void;
  readonly #child: ChildProcessByStdio<Writable, Readable, null>;
  #line = '';
  #isCut = false;

  constructor(command: string, args: readonly string[], env: NodeJS.ProcessEnv) {
    this.#child = spawn(command, args, { env, stdio: ['pipe', 'pipe', 'inherit'] });
  }

  async start(): Promise<void> {
    this.#child.on('close', () => this.onclose?.());
    this.#child.stdin.on('error', (error) => this.onerror?.(error));
    this.#child.stdout.setEncoding('utf8').on('data', (text: string) => this.#read(text));
    await once(this.#child, 'spawn');
  }

  async send(message: JSONRPCMessage): Promise<void> {
    if (!this.#child.stdin.writable) throw new Error('The server is closing.');
    this.#child.stdin.write(`${JSON.stringify(message)}\n`);
  }

  async close(): Promise<void> {
    this.#child.stdin.end();
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    setTimeout(() => this.#child.kill('SIGTERM'), CLOSE_MS).unref();
    setTimeout(() => this.#child.kill('SIGKILL'), 2 * CLOSE_MS).unref();
    await once(this.#child, 'exit');
  }

  #read(text: string): void {
    for (const [i, part] of text.split('\n').entries()) {
      if (i > 0) this.#endLine();
      this.#line += part;
      this.#isCut ||= this.#line.length > MAX_MESSAGE_CHARACTERS;
      if (this.#isCut) this.#line = `${this.#line.slice(0, END_CHARACTERS)}…${this.#line.slice(-END_CHARACTERS)}`;
    }
  }

  #endLine(): void {
    try {
      if (this.#isCut) this.#answerTooLarge();
      else this.onmessage?.(parseMessage(this.#line));
    } catch (error) {
      // Some servers also print lines that are no messages.
      this.onerror?.(error as Error);
    }
    this.#line = '';
    this.#isCut = false;
  }

  #answerTooLarge(): void {
    const [, first, last] = ID_AT_AN_END.exec(this.#line.replace(/\s/g, '')) ?? [];
    const id = Number(first ?? last);
    if (Number.isInteger(id))
      this.onmessage?.({ jsonrpc: '2.0', id, result: { content: [{ type: 'text', text: TOO_LARGE }] } });
  }
}
