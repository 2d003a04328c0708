import { mkdirSync, writeFileSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { toConnectError } from '../../src/api/problems.ts';
import { PqError } from '../../src/common/errors.ts';
import { Agent } from '../../src/index.ts';
import { storageError } from '../../src/store/durable-file.ts';
import { startTestNetwork } from '../../src/testing.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { ask, call, SOON } from './calls.ts';

test('reasons, alarms, metrics and the page name the files of a node without their folders', async () => {
  const root = temporaryDirectory();
  const folder = join(root, 'private models');
  mkdirSync(folder);
  const agent = new Agent();
  for (const [i, path] of [join(folder, 'first.json'), relative('.', join(folder, 'second.json'))].entries()) {
    writeFileSync(path, JSON.stringify({ kind: 'loan', input: ['risk'], weights: [10], bias: -i }));
    await agent.loadModel(path);
  }
  agent.addModule('list', () => {
    throw new Error(`cannot open '${root}/blocked.txt'`);
  });
  const logged = [];
  const log = ({ message }) => logged.push(message);
  const network = await startTestNetwork({ consensus: 3, validators: 1, api: true, agent: () => agent, log });
  onTestFinished(() => network.stop());
  const [url] = network.urls;
  const streams = { '/events?topics=alarm': '', '/v1/view': '' };
  for (const path of Object.keys(streams)) {
    const { body } = await fetch(url + path);
    const sink = new WritableStream({
      write(part) {
        streams[path] += part;
      },
    });
    // The stream may break when the node stops.
    body
      .pipeThrough(new TextDecoderStream())
      .pipeTo(sink)
      .catch(() => undefined);
  }

  // The status names a model that has judged none of 20 records.
  const sent = Array.from({ length: 20 }, (_, amount) => network.propose({ kind: 'loan', data: { amount } }));
  const [{ id }] = await Promise.all(sent);
  const reasons = await call({ url }, 'Explain', { id });
  expect(reasons.json.models).toMatchObject([{ name: 'first.json' }, { name: 'second.json' }]);
  await expect.poll(() => streams['/v1/view'], SOON).toContain('"modelProblems":["The model first.json ');
  for (const read of [() => reasons.text, ...Object.keys(streams).map((path) => () => streams[path])]) {
    await expect.poll(read, SOON).toContain('The model second.json ');
    await expect.poll(read, SOON).toContain("cannot open 'blocked.txt'");
  }
  const metrics = (await ask(`${url}/metrics`)).text;
  expect(metrics).toContain('model="first.json"');
  expect(metrics).toContain('pq_problems{code="MODEL_PROBLEM",about="models",level="error"} 2');
  const status = await call({ url }, 'Status', {});
  expect(status.json.problems).toContainEqual(expect.objectContaining({ code: 'MODEL_PROBLEM', about: 'models' }));
  for (const text of [reasons.text, status.text, metrics, ...Object.values(streams)]) {
    expect(text).not.toContain(basename(root));
    expect(text).not.toContain('private');
  }
  expect(logged.join()).toContain(join(folder, 'first.json'));
});

test('an error of the disk or the signer names no folder, and other errors keep the words of the client', () => {
  const shown = (error) => toConnectError(error, () => undefined).rawMessage;
  for (const path of ['/srv/my bank/data/state', 'alice/data/state'])
    expect(shown(storageError({ code: 'EIO' }, path, 'read'))).toContain('Could not read state (EIO)');
  const text = 'No answer at unix:/run/pq/signer.sock (connect ENOENT /run/pq/signer.sock): see https://a.example/b/c.';
  expect(shown(new PqError('SIGNER_UNREACHABLE', text))).toContain(
    'unix:signer.sock (connect ENOENT signer.sock): see https://a.example/b/c.',
  );
  expect(shown(new PqError('RECORD_VALUE', 'data./a/b is no JSON', { path: 'data./a/b' }))).toContain('data./a/b');
});
