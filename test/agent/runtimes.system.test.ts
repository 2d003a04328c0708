/** The native and the WebAssembly build of ONNX Runtime must give the same scores, so that a validator votes the same with either. */
import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parse } from 'csv-parse/sync';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { OnnxModel } from '../../src/agent/onnx-model.ts';
import { ModelPool } from '../../src/agent/processes/pool.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { exportedName } from '../../src/records/spellings.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const tableOf = (file) => parse(readFileSync(join(ROOT, file)), { columns: true, to: 300 });
const orders = [50, 2000.5, 1e9].flatMap((amount) => ['DE', 'ZZ', 'Ü'].map((country) => ({ amount, country })));
const exported = globSync('test/**/fixtures/**/*.onnx', { cwd: ROOT }).filter((file) =>
  existsSync(join(ROOT, file.replace(/onnx$/, 'csv'))),
);
const MODELS = [
  ...globSync('models/*.onnx', { cwd: ROOT }).map((file) => [file, tableOf('data/origins.csv')]),
  ['examples/fraud.onnx', orders],
  ...exported.map((file) => [file, tableOf(file.replace(/onnx$/, 'csv'))]),
];
/** Some exports are there to be refused. These use the features in which the builds could differ, so they must give scores. */
const MUST_SCORE = /\b(?:origin-\d|fraud|torch|half|float64|quantised|text|text-imputer|tf-idf)\.onnx$/;

let native: ModelPool;
let wasm: ModelPool;
beforeAll(async () => {
  vi.stubEnv('PQ_ONNX_RUNTIME', '');
  const stderr = vi.spyOn(process.stderr, 'write');
  native = await ModelPool.start();
  expect(stderr, 'the native build did not load').not.toHaveBeenCalled();
  stderr.mockRestore();
  vi.stubEnv('PQ_ONNX_RUNTIME', 'wasm');
  wasm = await ModelPool.start();
});
afterAll(async () => {
  vi.unstubAllEnvs();
  await Promise.all([native?.close(), wasm?.close()]);
});

/** The scores of a table, or the code with which the model is refused. */
async function scoresOf(file, table, pool) {
  const model = await OnnxModel.open(join(ROOT, file), { pool }).catch((error) => error.code ?? Promise.reject(error));
  if (typeof model === 'string') return model;
  const numeric = new Set(model.reader.fields.filter(({ wants }) => wants === 'number').map(({ path }) => path));
  const items = table.map((row) => {
    const cells = Object.entries(row).filter(([, cell]) => cell !== '');
    const data = Object.fromEntries(
      cells.map(([name, cell]) => [name, numeric.has(exportedName(name)) ? Number(cell) : cell]),
    );
    return recordData({ kind: 'record', data });
  });
  return [...(await model.score(items, 60_000))];
}

test.each(MODELS)('both builds of ONNX Runtime give the same scores for %s', async (file, table) => {
  const wanted = await scoresOf(file, table, native);
  const found = await scoresOf(file, table, wasm);
  if (typeof wanted === 'string') {
    expect(file, `refused with ${wanted}`).not.toMatch(MUST_SCORE);
    return expect(found).toBe(wanted);
  }
  expect(wanted.some(Number.isFinite)).toBe(true);
  expect(found).toEqual(wanted.map((p) => (Number.isNaN(p) ? p : expect.closeTo(p, 5))));
});

test('an unknown value of PQ_ONNX_RUNTIME is refused', async () => {
  vi.stubEnv('PQ_ONNX_RUNTIME', 'gpu');
  await expect(ModelPool.start()).rejects.toMatchObject({ code: 'MODEL_RUNTIME' });
});
