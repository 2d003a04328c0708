import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { startEndpoint } from '../agent/llm/endpoint.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { runScript } from './run.ts';

const EXAMPLES = join(import.meta.dirname, '../../examples/typescript');

test('trained-models.ts trains two models, and the validator votes with them', async () => {
  const folder = temporaryDirectory();
  cpSync(join(EXAMPLES, 'trained-models.ts'), join(folder, 'example.ts'));
  expect(await runScript('example.ts', folder)).toBe('0 orders before: REJECTED\n15 orders before: APPROVED\n');
});

test('language-model.ts calibrates a language model, and the validator votes with it', async () => {
  const { url } = await startEndpoint();
  const folder = temporaryDirectory();
  const source = readFileSync(join(EXAMPLES, 'language-model.ts'), 'utf8').replace('http://127.0.0.1:8080/v1', url);
  writeFileSync(join(folder, 'example.ts'), source);
  const lines = (await runScript('example.ts', folder)).trim().split('\n');
  expect(lines.map((line) => line.split(': ').at(-1))).toEqual(['REJECTED', 'APPROVED']);
});
