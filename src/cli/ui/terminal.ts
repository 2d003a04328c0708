/**
 * Writes lines for people, on a terminal or in a file. This folder turns events and figures into text. It knows streams and
 * strings, and nothing of nodes or sessions.
 */

import { styleText } from 'node:util';
import { shorten } from '../../common/format.ts';
import { asCalled } from './program-name.ts';
import { fittingTable } from './table.ts';
import { wrapLine } from './wrap.ts';

export type Style = 'bold' | 'dim' | 'red' | 'green' | 'yellow' | 'blue' | 'magenta' | 'cyan' | 'grey';

/** Time between two status lines where the output cannot be repainted. Milliseconds. */
const PLAIN_STATUS_MS = 5000;

export interface TerminalStream {
  write(text: string): unknown;
  readonly isTTY?: boolean | undefined;
  readonly columns?: number | undefined;
}

/** Writes lines, with one status line below them. The status line is repainted on a terminal, and written now and then elsewhere. */
export class Terminal {
  readonly colored: boolean;
  readonly #stream: TerminalStream;
  readonly #isTty: boolean;
  #status = '';
  #saidMs = Number.NEGATIVE_INFINITY;

  /** Colours are used on a terminal only, and never if `NO_COLOR` (https://no-color.org) is set to a value. */
  constructor(stream: TerminalStream, environment: Readonly<Record<string, string | undefined>>) {
    this.#stream = stream;
    this.#isTty = stream.isTTY === true;
    const noColor = (environment.NO_COLOR ?? '') !== '' || environment.TERM === 'dumb';
    this.colored = this.#isTty && !noColor;
  }

  /** Characters per line; unlimited if the output is no terminal. */
  get width(): number {
    return this.#isTty ? this.#stream.columns || 100 : Number.POSITIVE_INFINITY;
  }

  /** True if the status line is repainted in place. */
  get repaints(): boolean {
    return this.#isTty;
  }

  paint(style: Style, text: string): string {
    return this.colored ? styleText(style === 'grey' ? 'gray' : style, text, { validateStream: false }) : text;
  }

  /** Writes a text, broken between words where it is wider than the terminal. */
  line(text = ''): void {
    this.unwrapped(
      text
        .split('\n')
        .map((line) => wrapLine(line, this.width))
        .join('\n'),
    );
  }

  /** Writes a text that may suggest commands. Records must go through {@link line}, which changes no word. */
  advice(text: string): void {
    this.line(asCalled(text));
  }

  /** Writes a table in the form that fits the terminal's width. */
  table(header: readonly string[], rows: readonly (readonly string[])[]): void {
    for (const line of fittingTable(header, rows, this.width)) this.line(line);
  }

  /** Writes a command that people copy: in one piece, however long it is. */
  command(text: string): void {
    this.unwrapped(`  $ ${text.replace(/^pq \w+/, asCalled)}`);
  }

  /** Writes a line in one piece, so that it can be copied. */
  unwrapped(text: string): void {
    if (this.#status === '') this.#stream.write(`${text}\n`);
    else this.#stream.write(`\r\u001b[K${text}\n${this.#status}`);
  }

  /** Shows the progress of long work. `nowMs` is any monotonic clock. */
  status(text: string, nowMs: number): void {
    if (this.#isTty) {
      this.#status = shorten(text, this.width - 1);
      this.#stream.write(`\r\u001b[K${this.#status}`);
    } else if (nowMs - this.#saidMs >= PLAIN_STATUS_MS) {
      this.#saidMs = nowMs;
      this.#stream.write(`${text}\n`);
    }
  }

  /** Removes the status line. */
  clearStatus(): void {
    if (this.#status !== '') this.#stream.write('\r\u001b[K');
    this.#status = '';
  }
}
