import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Agent, SimpleModel } from '../../src/index.ts';
import { startTestNetwork } from '../../src/testing.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { mainFile } from './program.ts';

const MAIN = mainFile();
const MEMBERS = [0, 1, 2, 3];

/** Each member sees the risk through noise of its own. No score reaches one half. One row in ten is bad, and one lacks a value. */
function workspace(noise = 1) {
  const folder = temporaryDirectory();
  const rows = Array.from({ length: 300 }, (_, i) => {
    const isBad = i % 10 === 0;
    const seen = (member) => Number((1.5 * Number(isBad) + noise * Math.sin(i * (member + 1.7) ** 2)).toFixed(3));
    const data = Object.fromEntries(MEMBERS.map((member) => [`x${member}`, seen(member)]));
    if (i === 7) delete data.x0;
    return { data, isBad };
  });
  const lines = rows.map(({ data, isBad }) => `${MEMBERS.map((m) => data[`x${m}`] ?? '')},${isBad ? 'fraud' : 'ok'}`);
  writeFileSync(join(folder, 'rows.csv'), ['x0,x1,x2,x3,label', ...lines].join('\n'));
  const models = MEMBERS.map((member) => ({ kind: 'loan', input: [`x${member}`], weights: [1 / noise], bias: -4 }));
  for (const [i, model] of models.entries()) writeFileSync(join(folder, `${i}<&.json`), JSON.stringify(model));
  const pq = (...args) => spawnSync(process.execPath, [MAIN, ...args], { cwd: folder, encoding: 'utf8' });
  const rehearse = (...args) =>
    pq('rehearse', 'rows.csv', ...MEMBERS.flatMap((member) => ['--member', `${member}<&.json`]), ...args);
  return { rows, models, pq, rehearse, folder, read: (name) => readFileSync(join(folder, name), 'utf8') };
}

test.each(['quorum', 'pooled'])('a network with the printed thresholds decides as rehearsed, by %s', async (rule) => {
  const { rows, models, rehearse, read } = workspace();
  const options = ['--false-alarms', '3', '--reviews', '15', '--out', 'out.csv', '--json', 'out.json'];
  const { status, stdout } = rehearse(...options, ...(rule === 'pooled' ? ['--pooled'] : []));
  expect(status).toBe(0);
  const cards = stdout.match(/"thresholds": .*/g).map((line) => JSON.parse(`{${line}}`));
  const agent = (member) => {
    const made = new Agent();
    made.addModel(SimpleModel.of({ ...models[member], ...cards[member] }));
    return made;
  };
  const network = await startTestNetwork({
    consensus: 3,
    agent,
    decide: { loan: rule },
    openMs: 10_000,
    log: () => {},
  });
  onTestFinished(() => network.stop());
  const outcomes = await Promise.all(rows.map(({ data }) => network.node(1).propose({ kind: 'loan', data })));
  const rehearsed = read('out.csv').trim().split('\n').slice(1);
  const decisions = outcomes.map(({ decision }) => decision);
  expect(decisions).toEqual(rehearsed.map((line) => line.split(',')[2]));
  expect(new Set(decisions)).toEqual(new Set(['APPROVED', 'REJECTED', 'EXPIRED']));
  const figures = JSON.parse(read('out.json'));
  const rejected = rows.filter(({ isBad }, i) => isBad && decisions[i] === 'REJECTED');
  expect(figures[rule].badRejected).toBe(rejected.length / 30);
  expect(figures.unchanged.badRejected).toBe(0);
});

test('a budget that lets most bad records through gets a warning, and names stay text in the picture', () => {
  const { rehearse, read, folder } = workspace(6);
  // The column of the labels is found by its name, as in pq learn.
  writeFileSync(join(folder, 'rows.csv'), read('rows.csv').replace('label', 'Class'));
  const { stdout, stderr } = rehearse('--svg', 'out.svg');
  expect(stderr).not.toMatch(/reversed|good records/);
  expect(stdout).toMatch(/lets most bad records through.* With --false-alarms \d+ --reviews \d+, it is/);
  expect(read('out.svg')).toContain('member 1: 0&lt;&amp;.json');
  expect(rehearse('--keep-thresholds').stdout).toContain('These thresholds let most bad records through');
});

test('pq model score and --keep-thresholds follow the thresholds in the files', () => {
  const { pq, models, folder, read } = workspace();
  const thresholds = { approveBelow: 0.05, rejectAbove: 0.05 };
  writeFileSync(join(folder, 'own.json'), JSON.stringify({ ...models[1], thresholds }));
  const [, rejected] = pq('model', 'score', 'own.json', 'rows.csv').stderr.match(/rejected: (\d+) right/);
  pq('rehearse', 'rows.csv', '--member', 'own.json', '--keep-thresholds', '--json', 'out.json');
  expect(Number(rejected)).toBeGreaterThan(15);
  expect(JSON.parse(read('out.json')).members).toMatchObject([{ thresholds, badRejected: Number(rejected) / 30 }]);
});

test('records without a score, reversed labels and too few good records each get a warning', () => {
  const { pq, rehearse } = workspace();
  const { stderr } = rehearse('--reject', 'ok');
  expect(stderr).not.toContain('gives no score');
  const second = pq('rehearse', 'rows.csv', '--member', '1<&.json', '--member', '0<&.json');
  expect(second.stderr).toContain('member 2: 0<&.json gives no score for 1 record, first in line 9');
  expect(pq('rehearse', 'rows.csv', '--member', '0<&.json').stdout).toMatch(/Causes at the first member: .*\b1 GAP /);
  expect(stderr.match(/labels may be reversed/g)).toHaveLength(4);
  expect(stderr).toContain('With only 30 good records, a member may reject about 3.2 %');
});

test('a member whose model judges nothing is an error', () => {
  const { pq, folder } = workspace();
  writeFileSync(join(folder, 'other.json'), JSON.stringify({ kind: 'loan', input: ['y'], weights: [1], bias: 0 }));
  const { status, stderr } = pq('rehearse', 'rows.csv', '--member', 'other.json');
  expect([status, stderr]).toEqual([2, expect.stringContaining('error MODEL_SILENT')]);
});

test('--json without a file prints only the figures, and the report goes to the other stream', () => {
  const { rehearse, read } = workspace();
  const [printed, written] = [rehearse('--json'), rehearse('--json', 'out.json')];
  expect([printed.stdout, printed.stderr]).toEqual([read('out.json'), written.stderr + written.stdout]);
});

test('the thresholds of a member with several models are advised for config.yaml', () => {
  const { stdout } = workspace().pq('rehearse', 'rows.csv', '--member', '1<&.json,2<&.json', '--member', '3<&.json');
  expect(stdout).toMatch(/member 1: .*in config\.yaml.*\n +thresholds: {"loan": {approveBelow: /);
  expect(stdout).toMatch(/member 2: .*in the model's card\n +"thresholds": {"approveBelow": /);
});
