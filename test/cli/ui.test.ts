import { describe, expect, it } from 'vitest';
import type { Row } from '../../src/bench/harness.ts';
import { errorLine, exitCodeOf } from '../../src/cli/exit.ts';
import { printGroup } from '../../src/cli/ui/benchmark.ts';
import { fittingTable, table } from '../../src/cli/ui/table.ts';
import { Terminal } from '../../src/cli/ui/terminal.ts';
import { PqError, UsageError } from '../../src/common/errors.ts';
import { bytes, confidence, duration, harmless, percent, plural, shellWord } from '../../src/common/format.ts';

class Recorder {
  text = '';
  readonly isTTY: boolean;
  readonly columns: number;

  constructor(isTTY = false, columns = 80) {
    this.isTTY = isTTY;
    this.columns = columns;
  }

  write(text: string): void {
    this.text += text;
  }
}

const ESCAPE = '\u001b';

describe('a terminal', () => {
  it('has colours on a terminal only, and not with NO_COLOR', () => {
    expect(new Terminal(new Recorder(true), {}).paint('red', 'x')).toContain(ESCAPE);
    expect(new Terminal(new Recorder(false), {}).paint('red', 'x')).toBe('x');
    expect(new Terminal(new Recorder(true), { NO_COLOR: '1' }).paint('red', 'x')).toBe('x');
    expect(new Terminal(new Recorder(true), { NO_COLOR: '' }).paint('red', 'x')).toContain(ESCAPE);
  });

  it('keeps the status line below what is printed', () => {
    const recorder = new Recorder(true);
    const terminal = new Terminal(recorder, {});
    terminal.status('10 of 20', 0);
    terminal.line('something');
    terminal.clearStatus();
    terminal.line('end');
    expect(recorder.text).toBe(`\r${ESCAPE}[K10 of 20\r${ESCAPE}[Ksomething\n10 of 20\r${ESCAPE}[Kend\n`);
  });

  it('says the status now and then where it cannot repaint', () => {
    const recorder = new Recorder(false);
    const terminal = new Terminal(recorder, {});
    for (let ms = 0; ms < 12_000; ms += 100) terminal.status(`at ${ms}`, ms);
    expect(recorder.text).toBe('at 0\nat 5000\nat 10000\n');
  });

  it('breaks lines between words, and leaves commands in one piece', () => {
    const recorder = new Recorder(true, 60);
    const terminal = new Terminal(recorder, { NO_COLOR: '1' });
    terminal.line('  finality    p50 99 ms, p95 266 ms, p99 391 ms from submission to certificate, at the client');
    const command = `npx pq decision ${'a'.repeat(64)} --endpoint localhost:5001`;
    terminal.command(command);
    expect(recorder.text.split('\n')).toEqual([
      '  finality    p50 99 ms, p95 266 ms, p99 391 ms from',
      '              submission to certificate, at the client',
      `  $ ${command}`,
      '',
    ]);
    const file = new Recorder(false, 60);
    new Terminal(file, {}).line('word '.repeat(50).trim());
    expect(file.text.split('\n')).toHaveLength(2);
  });

  it('is not steered by what others sent', () => {
    expect(harmless(`a${ESCAPE}[2Jb\r\n\u202ec`)).toBe('a·[2Jb···c');
  });
});

describe('figures', () => {
  it('read well', () => {
    expect([9731, 10_000, 9999, 0].map(confidence)).toEqual(['97.3 %', '100 %', '99.9 %', '0.0 %']);
    expect([0, 999, 1000, 11_190, 2_500_000].map(bytes)).toEqual(['0 B', '999 B', '1.0 KB', '11.2 KB', '2.5 MB']);
    expect([1.25, 84.4, 2345, Number.NaN].map(duration)).toEqual(['1.3 ms', '84 ms', '2.35 s', '–']);
    expect([percent(0.9731), plural(1, 'block'), plural(2, 'block')]).toEqual(['97.3 %', '1 block', '2 blocks']);
  });

  it('stand in columns', () => {
    expect(table(['', 'a', 'long'], [['row', '12345', '1']])).toEqual(['         a  long', 'row  12345     1']);
  });
});

describe('a command to copy', () => {
  it('has quotes around a word that the shell would split or change', () => {
    const words = ['bob=new/keys.json', 'Bank of Ely=keys.json', "d'Or", '$(id)'];
    expect(words.map(shellWord)).toEqual(['bob=new/keys.json', "'Bank of Ely=keys.json'", `'d'\\''Or'`, "'$(id)'"]);
  });
});

describe('a table', () => {
  const header = ['', 'endpoint', 'state', 'round'];
  const rows = [['node 1', 'localhost:42687', 'no answer', '13']];

  it('stays a table where there is room', () => {
    expect(fittingTable(header, rows, 60)).toEqual(table(header, rows));
  });

  it('that is too wide gives each row lines of its own, with the names of the columns', () => {
    expect(fittingTable(header, rows, 36)).toEqual([
      'node 1',
      '  endpoint localhost:42687',
      '  state no answer  round 13',
    ]);
  });
});

describe('errors', () => {
  it('are one line with a code, and end with 2 when the usage is wrong, else with 1', () => {
    const usage = new UsageError('RECORD_NONE', 'give\nrecords');
    expect([errorLine(usage), exitCodeOf(usage)]).toEqual(['error RECORD_NONE: give·records', 2]);
    for (const code of ['GENESIS_FIELD', 'LIMIT_OPEN', 'POLICY_IGNORED']) {
      expect(exitCodeOf(new PqError(code, '')), code).toBe(2);
    }
    expect(exitCodeOf(new PqError('CLIENT_DISCONNECTED', ''))).toBe(1);
    const system = Object.assign(new Error('listen EADDRINUSE: address already in use'), { code: 'EADDRINUSE' });
    expect(errorLine(system)).toContain('error EADDRINUSE: the port is in use');
    expect(errorLine(new TypeError('x is not a function'))).toContain('error INTERNAL: x is not a function');
    expect(exitCodeOf(new TypeError('x'))).toBe(1);
  });

  it('end with 1 when the fault can pass, so that a service manager tries again', () => {
    const system = (code: string) => Object.assign(new Error(code), { code });
    const passing = [
      ...['ENOSPC', 'EIO', 'EMFILE', 'EADDRNOTAVAIL', 'EAI_AGAIN'].map(system),
      ...['MODEL_CHILD', 'MODEL_ENDPOINT', 'MODEL_LATE'].map((code) => new PqError(code, '')),
      new PqError('MODEL_PROBE', '', { limitMs: 1 }),
      new PqError('QZMQ_BAD_ADDRESS', '', {}, system('EADDRNOTAVAIL')),
      new PqError('SIGNER_ADDRESS', '', {}, system('ENOTFOUND')),
      new PqError('KEYSTORE_WRITE', '', {}, system('ENOSPC')),
    ];
    const lasting = [
      ...['ENOENT', 'EACCES', 'EADDRINUSE'].map(system),
      ...['MODEL_CARD', 'MODEL_PROBE', 'QZMQ_BAD_ADDRESS', 'PKCS11_PIN_WRONG'].map((code) => new PqError(code, '')),
      new PqError('KEYSTORE_WRITE', '', {}, system('EACCES')),
    ];
    expect([passing.map(exitCodeOf), lasting.map(exitCodeOf)]).toEqual([passing.map(() => 1), lasting.map(() => 2)]);
  });
});

describe('a benchmark', () => {
  const rows = [32, 512].map((bytes) => ({
    name: 'hash',
    params: { bytes },
    unit: 'µs per hash',
    values: { twin: 10, simd: 2, noble: 12 },
    spread: { twin: [9, 11], simd: [2, 2], noble: [12, 12] },
    libraries: ['hash-wasm', 'noble'],
    targets: {},
  })) satisfies Row[];

  it('is a table where there is room, with figures below their columns', () => {
    const recorder = new Recorder();
    printGroup(new Terminal(recorder, {}), { title: 'Hashes', rows }, 100);
    expect(recorder.text.split('\n').slice(0, 4)).toEqual([
      'Hashes',
      '                 TypeScript  WebAssembly  hash-wasm  noble  gain  gain over library',
      'hash  bytes 32         10.0         2.00        not   12.0  5.0×         noble 6.0×',
      '  µs per hash          ±10%          ±0%  installed    ±0%',
    ]);
  });

  it('goes row by row in a narrow terminal', () => {
    const recorder = new Recorder();
    printGroup(new Terminal(recorder, {}), { title: 'Hashes', rows }, 60);
    const lines = recorder.text.split('\n');
    expect(lines.slice(1, 5)).toEqual([
      'hash  bytes 32, µs per hash',
      '  TypeScript 10.0 ±10%  WebAssembly 2.00 ±0%',
      '  hash-wasm not installed  noble 12.0 ±0%  gain 5.0×',
      '  gain over noble 6.0×',
    ]);
    expect(lines.every((line) => line.length <= 60)).toBe(true);
  });
});
