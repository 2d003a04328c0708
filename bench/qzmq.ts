/**
 * Sets `photon-quasar/qzmq` beside ZeroMQ's CURVE and `node:tls`: `npm run bench:qzmq -- [--json F] [--filter TEXT] [--quick]`. This process
 * sends to another one as fast as it can. The transports take turns, so that other load slows them equally.
 */
import { fork } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { version } from 'zeromq';
import { percentiles } from '../src/backtest/statistics.ts';
import { headline, report } from '../src/bench/report.ts';
import { loadText, readCpu, shareOfOthers } from '../src/cli/machine-load.ts';
import { table } from '../src/cli/ui/table.ts';
import { spreadOf } from './figures/spread.ts';
import type { Receipt } from './qzmq/receiver.ts';
import { type Contact, cpuUs, END_BYTES, NAMES, type Send, TRANSPORTS } from './qzmq/transports.ts';

const { values: options } = parseArgs({
  options: {
    json: { type: 'string' },
    filter: { type: 'string', default: '' },
    quick: { type: 'boolean', default: false },
  },
});

/** The length of a message, and the messages of one turn. */
const SIZES = { '256 bytes': [256, 100_000], '64 KB': [64 * 1024, 4_000] } as const;
const TURNS = options.quick ? 1 : 7;
const SHARE = options.quick ? 0.5 : 1;

const before = await readCpu([]);
let receiverUs = 0;
const receiver = fork(fileURLToPath(new URL('./qzmq/receiver.ts', import.meta.url)));
receiver.on('exit', () => {
  throw new Error('the receiving process has ended');
});
const [contacts] = (await once(receiver, 'message')) as [Contact[]];
const senders = await Promise.all(NAMES.map((name, i) => TRANSPORTS[name].dial(contacts[i]!)));

const rows = [];
for (const [name, [bytes, count]] of Object.entries(SIZES)) {
  if (!name.includes(options.filter)) continue;
  const message = randomBytes(bytes);
  const turns = NAMES.map((): Turn[] => []);
  // The first turn of each transport warms it up.
  for (let turn = 0; turn <= TURNS; turn++) {
    for (const [i, send] of senders.entries()) turns[i]!.push(await measure(send, message, SHARE * count));
  }
  for (const [i, transport] of NAMES.entries())
    console.error(`${name}, ${transport}: ${spreadOf(turns[i]!.slice(1).map((turn) => turn.perSecond))} a second`);
  const medians = (figure: keyof Turn): Record<string, number> =>
    Object.fromEntries(NAMES.map((each, i) => [each, percentiles(turns[i]!.slice(1).map((turn) => turn[figure])).p50]));
  rows.push(
    { name, params: { bytes }, unit: 'messages/s', values: medians('perSecond') },
    { name: `${name}, CPU`, params: { bytes }, unit: 'µs/message', values: medians('cpuUs') },
  );
}

const after = await readCpu([]);
const otherPrograms = shareOfOthers(before, { ...after, ownMs: after.ownMs + receiverUs / 1000 });
const result = { ...report([], { libzmq: version }), otherPrograms, rows };
const lines = rows.map(({ name, unit, values }) => {
  const isRate = unit === 'messages/s';
  const [toCurve, toTls] = [values.qzmq! / values.curve!, values.qzmq! / values.tls!];
  const target = isRate ? `1 ${toCurve >= 1 ? 'met' : 'MISSED'}` : '';
  return [
    name,
    unit,
    ...NAMES.map((each) => values[each]!.toFixed(isRate ? 0 : 2)),
    toCurve.toFixed(2),
    target,
    toTls.toFixed(2),
  ];
});
console.log(headline(result));
console.log(table(['', 'unit', ...NAMES, 'qzmq/curve', 'target', 'qzmq/tls'], lines).join('\n'));
console.log(loadText(otherPrograms));
if (options.json !== undefined) writeFileSync(options.json, `${JSON.stringify(result, null, 2)}\n`);
process.exit();

interface Turn {
  readonly perSecond: number;
  /** CPU time of both processes for one message. */
  readonly cpuUs: number;
}

/** One turn. It ends when the receiver has the last message. */
async function measure(send: Send, message: Buffer, count: number): Promise<Turn> {
  const [startMs, startUs] = [performance.now(), cpuUs()];
  for (let i = 0; i < count; i++) {
    const waiting = send(message);
    if (waiting !== undefined) await waiting;
  }
  const received = once(receiver, 'message');
  await send(Buffer.alloc(END_BYTES));
  const [receipt] = (await received) as [Receipt];
  if (receipt.bytes !== count * message.length) throw new Error('the receiver has not got the bytes that were sent');
  receiverUs += receipt.cpuUs;
  return {
    perSecond: (1000 * count) / (performance.now() - startMs),
    cpuUs: (cpuUs() - startUs + receipt.cpuUs) / count,
  };
}
