import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runScript } from '../examples/run.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const FILES = [
  'client.ts',
  'connect.ts',
  'qzmq.ts',
  'testing.ts',
  'verify.ts',
  'validator/agent.ts',
  'validator/start-node.ts',
  'home/home.ts',
];

/** The names that examples use without saying where they come from. */
const PRELUDE = `
import { connectQzmq, encodeRecord } from 'photon-quasar/client';
import { Agent, connect, createGenesis, initHome, openVerifier, SimpleModel, startNode, validatorEntry } from 'photon-quasar';
import { createIdentity, openQzmq } from 'photon-quasar/qzmq';
import { startTestNetwork } from 'photon-quasar/testing';
const started = await startTestNetwork({ validators: 1, api: true });
const { genesis } = started;
const { id } = await started.propose({ kind: 'order', data: {} });
const { proof } = await started.get(id, { proof: true });
const newAgent = () => {
  const agent = new Agent();
  agent.addModule('all', () => ({ verdict: 'approve', weight: 1 }));
  return agent;
};
`;

function examplesOf(file: string): string[] {
  const source = readFileSync(new URL(`../../src/${file}`, import.meta.url), 'utf8');
  return [...source.matchAll(/\* @example\n([\s\S]*?)\*\//g)].map((match) => match[1]!.replace(/^ *\* ?/gm, ''));
}

test('every example in the docstrings of the library runs', async () => {
  const examples = FILES.map((file) => ({ file, codes: examplesOf(file) }));
  for (const { file, codes } of examples) expect(codes, file).not.toEqual([]);
  const blocks = examples.flatMap(({ file, codes }) =>
    codes.map((code) => `{ const agent = newAgent(); {\n${code}\n} }\nconsole.log('${file}');`),
  );
  const program = `${PRELUDE}${blocks.join('\n')}\nawait started.stop();`
    .replace("'localhost:5001'", 'started.node(0).address')
    .replace(/'http:\/\/127\.0\.0\.1:810\d'/g, 'started.urls[0]');
  const folder = temporaryDirectory();
  writeFileSync(join(folder, 'examples.mjs'), program);
  const said = await runScript('examples.mjs', folder);
  expect(said.trim().split('\n')).toEqual(expect.arrayContaining(FILES));
});
