/** A server for a served model of loans. It speaks all protocols, and a test can change it while it runs. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';

const PURPOSES = { car: 0, house: -1, holiday: 1 };

/** Throws on a purpose that it does not know. */
export function scoreOf({ amount, purpose }) {
  if (!(purpose in PURPOSES)) throw new Error(`unknown purpose ${purpose}`);
  return 1 / (1 + Math.exp(4 - amount / 3000 - PURPOSES[purpose]));
}

export const loans = (count, step = 700) =>
  Array.from({ length: count }, (_, i) => ({
    amount: 500 + ((step * i) % 25_000),
    purpose: Object.keys(PURPOSES)[i % 3],
  }));

export const SAMPLE = loans(24, 1001);

export const sampleText = (rows = SAMPLE, score = scoreOf) =>
  [[...Object.keys(rows[0]), 'python_p'], ...rows.map((row) => [...Object.values(row), score(row)])].join('\n');

function rowsIn(body) {
  const named = (names, values) => Object.fromEntries(names.map((name, i) => [name, values[i]]));
  const { dataframe_split: frame, inputs } = body;
  if (frame) return frame.data.map((values) => named(frame.columns, values));
  if (body.instances) return body.instances.map((values) => named(['amount', 'purpose'], values));
  if (!inputs) return [body];
  return inputs[0].data.map((_, row) => Object.fromEntries(inputs.map(({ name, data }) => [name, data[row]])));
}

function answerTo(body, p) {
  const classes = p.map((each) => [1 - each, each]);
  if (body.dataframe_split || body.instances) return { predictions: classes };
  return body.inputs ? { outputs: [{ name: 'p', shape: [p.length, 2], data: classes.flat() }] } : { p: p[0] };
}

/** `server.intercept(call, response)` returns true if it has dealt with a call. */
export async function startServer(path = '/invocations') {
  const server = { score: scoreOf, inputs: [], intercept: undefined, calls: [], running: 0, mostRunning: 0 };
  const http = createServer(async (request, response) => {
    if (request.method === 'GET') return response.end(JSON.stringify({ inputs: server.inputs }));
    server.mostRunning = Math.max(server.mostRunning, ++server.running);
    response.once('close', () => server.running--);
    const body = await json(request).catch(() => ({}));
    const call = { body, rows: rowsIn(body), headers: request.headers, url: request.url };
    server.calls.push(call);
    if (server.intercept?.(call, response)) return;
    try {
      response.end(JSON.stringify(answerTo(body, call.rows.map(server.score))));
    } catch (error) {
      response.writeHead(400).end(error.message);
    }
  });
  await once(http.listen(0, '127.0.0.1'), 'listening');
  const { port } = http.address();
  const stop = () => new Promise((resolve) => http.close(resolve).closeAllConnections());
  onTestFinished(stop);
  const resume = () => once(http.listen(port, '127.0.0.1'), 'listening');
  return Object.assign(server, { url: `http://127.0.0.1:${port}${path}`, stop, resume });
}

/** Writes a model's file and its sample, and returns the path of the file. */
export function writeModel(entries, sample = sampleText()) {
  const folder = mkdtempSync(join(tmpdir(), 'pq-served-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const file = join(folder, 'loans.json');
  writeFileSync(file, JSON.stringify({ type: 'served', kind: 'loan', input: ['amount', 'purpose'], ...entries }));
  if (sample !== null) writeFileSync(`${file}.sample.csv`, sample);
  return file;
}
