import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { Agent } from '../../src/agent/agent.ts';
import { openModel } from '../../src/agent/model-file.ts';
import { modelKeyOf } from '../../src/agent/model-source.ts';
import { tryModels } from '../../src/agent/trial.ts';
import { scoreRecords } from '../../src/cli/model/score.ts';
import { carryNamedFiles } from '../../src/cli/operator/named-files.ts';
import { KeptModels } from '../../src/member/policies/kept-models.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const fixture = (name) => join(import.meta.dirname, 'fixtures/notebooks', name);
const PREPARED = readFileSync(fixture('prepared.csv'), 'utf8');
const RAW = readFileSync(fixture('loans.csv'), 'utf8').replace('p_filled', 'python_p');
const FILLED = { input: ['amount', 'default(debt, 32.7)'] };
const WITHOUT_DEBT = recordData({ kind: 'loan', data: { amount: 391.59 } });
const scoreOf = async (model, item) => (await model.score([item], 60_000))[0];

function saved(sample, card = {}) {
  const file = join(temporaryDirectory(), 'model.txt');
  cpSync(fixture('filled.txt'), file);
  writeFileSync(`${file}.json`, JSON.stringify(card));
  writeFileSync(`${file}.sample.csv`, sample);
  return file;
}

async function remarksOn(file, table, column?) {
  const stdout = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  const stderr = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  try {
    await scoreRecords(file, fixture(table), { allowOperator: [], label: 'label', expect: column });
    return stderr.mock.calls.map(([text]) => text).join('');
  } finally {
    stdout.mockRestore();
    stderr.mockRestore();
  }
}

test('a sample that differs refuses the model, and names the line without its values', async () => {
  const error = await openModel(saved(RAW)).catch((thrown) => thrown);
  expect(error).toMatchObject({ code: 'MODEL_SAMPLE', data: { line: 5 } });
  expect(error.message).not.toContain('391');
});

test('a model whose sample has gaps scores them as Python does', async () => {
  expect(await scoreOf(await openModel(saved(RAW, FILLED)), WITHOUT_DEBT)).toBeCloseTo(0.871701, 5);
});

test('a model and its kept copy abstain on a gap that the sample does not have', async () => {
  const model = await openModel(saved(PREPARED));
  const kept = new KeptModels(temporaryDirectory());
  await kept.keep(model);
  for (const each of [model, await kept.open(modelKeyOf(model), 'copy')]) {
    expect(await scoreOf(each, WITHOUT_DEBT)).toBeNaN();
    expect(each.reader.missing(WITHOUT_DEBT)).toMatchObject([
      { path: 'debt', problem: expect.stringContaining('sample') },
    ]);
  }
});

test('the first gap is compared, however late a long sample has it', () =>
  expect(
    openModel(saved(`${PREPARED}${'430.76,49.2,0.11743\n'.repeat(1500)}391.59,,0.871701\n`)),
  ).rejects.toMatchObject({
    data: { line: 1508 },
  }));

test.each([
  '',
  'amount,debt,python_p\n',
  'amount,debt\n430.76,49.2\n',
  'amount,debt,python_p\n430.76,49.2,\n',
  '<html>',
])('the sample %j proves nothing, and refuses the model', (sample) =>
  expect(openModel(saved(sample))).rejects.toMatchObject({ code: 'MODEL_SAMPLE' }),
);

test('a calibration can be added to the card of a model with a sample', async () => {
  const model = await openModel(saved(RAW, { ...FILLED, calibration: { method: 'temperature', t: 2 } }));
  expect(await scoreOf(model, WITHOUT_DEBT)).toBeCloseTo(0.7227, 3);
});

test('an agent keeps its model if the sample of the next one differs', async () => {
  const agent = new Agent();
  const model = await agent.loadModel(saved(RAW, FILLED));
  await expect(agent.replaceModel(model, saved(RAW))).rejects.toMatchObject({ code: 'MODEL_SAMPLE' });
  expect(agent.models()).toEqual([model]);
  await agent.close();
});

test('a model that names its kind can replace a file without a card, unless recent records have another kind', async () => {
  const agent = new Agent();
  const old = await agent.loadModel(fixture('filled.txt'));
  const next = await agent.replaceModel(old, saved(RAW, { ...FILLED, kind: 'loan' }));
  expect(tryModels([next], [old], [recordData({ kind: 'loan', data: { amount: 1, debt: 1 } })])).toEqual([]);
  const other = recordData({ kind: 'lease', data: { amount: 1 } });
  expect(() => tryModels([next], [old], [other])).toThrow(expect.objectContaining({ code: 'MODEL_KINDS' }));
  await agent.close();
});

test("the copy of a home has its model's sample", async () => {
  const home = join(saved(RAW, FILLED), '..');
  writeFileSync(join(home, 'config.yaml'), 'models: ["home:model.txt"]');
  const copy = temporaryDirectory();
  await carryNamedFiles(home, copy, false);
  expect(readFileSync(join(copy, 'model.txt.sample.csv'), 'utf8')).toBe(RAW);
});

test.each([
  ['filled.txt', 'loans.csv', undefined, /never compared/],
  ['filled.txt', 'prepared.csv', 'p_filled', /gaps were not compared: amount, debt/],
  ['coded.txt', 'loans.csv', undefined, /0 APPROVE.*job.*save_model/s],
  ['plain.json', 'loans.csv', 'p_plain', /All scores agree/],
  ['stopped.json', 'loans.csv', 'p_stopped', /All scores agree/],
])('pq model score %s %s with the expected scores %s says %s, and does not warn', async (name, table, column, text) => {
  const remarks = await remarksOn(fixture(name), table, column);
  expect(remarks).toMatch(text);
  expect(remarks).not.toContain('warn');
});

test('scores that agree settle the doubt about a newer version', async () => {
  const file = join(temporaryDirectory(), 'model.json');
  writeFileSync(file, readFileSync(fixture('plain.json'), 'utf8').replace('"version":[3', '"version":[9'));
  expect(await remarksOn(file, 'loans.csv', 'p_coded')).toContain('MODEL_DOUBT');
  expect(await remarksOn(file, 'loans.csv', 'p_plain')).not.toContain('MODEL_DOUBT');
  writeFileSync(`${file}.sample.csv`, readFileSync(fixture('loans.csv'), 'utf8').replace('p_plain', 'python_p'));
  expect((await openModel(file)).warnings).toEqual([]);
});
