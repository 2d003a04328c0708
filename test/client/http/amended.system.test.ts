import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { HttpNode } from '../../../src/client/http/http-node.ts';
import { connect } from '../../../src/connect.ts';
import { SOON, startMembers } from '../../cli/members.ts';
import { temporaryDirectory } from '../../node/temporary.ts';

const DAY = 86_400_000;
const RISK = { type: 'number', field: 'risk', decimals: 0, edges: [0, 1], centres: [128], flagsMissing: false };

function modelFile(name) {
  const file = join(temporaryDirectory(), `${name}.json`);
  const features = { type: 'joined', parts: [RISK] };
  writeFileSync(
    file,
    JSON.stringify({ name, kind: 'card', features, intervalMs: 500, ratePerMille: 1000, rejectPercent: 5 }),
  );
  return file;
}

test('clients that connected before an amendment follow its terms', async () => {
  const alice = { input: ['risk'], weights: [5], bias: 0 };
  const members = await startMembers({ alice }, { genesis: ['--shared-model', modelFile('first')] });
  const genesis = JSON.parse(readFileSync(join(members.folder, 'genesis.json'), 'utf8'));
  const [proving, plain] = [await connect(members.apiOf('alice'), { genesis }), await members.client('alice')];
  const large = (key) => ({ kind: 'loan', key, data: { risk: -1, note: 'x'.repeat(20_000) } });
  await expect(proving.propose(large('early'))).rejects.toMatchObject({ code: 'RECORD_BIG' });
  expect(await plain.status()).toMatchObject({ keepRecordsMs: 45 * DAY, sharedModels: ['first'] });

  const models = `--shared-model ${modelFile('third')} --shared-model ${modelFile('second')} --retire-model first`;
  const options = `--home alice --keep-records all --max-record-bytes 30000 ${models}`;
  const { stdout } = await members.pq(`committee approve ${options}`);
  expect(stdout.replaceAll('\n', ' ')).toMatch(/for ever, and no longer for 45d.*30000 bytes.*reads risk.*a further ε/);
  expect(await members.pq(`committee propose ${options}`)).toMatchObject({ code: 0 });
  await members.ready('alice');

  expect(await proving.propose(large('a'))).toMatchObject({ act: 'YES', verified: true });
  expect(await plain.propose(large('b'))).toMatchObject({ act: 'YES' });
  const terms = { keepRecordsMs: Infinity, maxRecordBytes: 30_000, sharedModels: ['second', 'third'] };
  expect(await proving.status()).toMatchObject(terms);
  expect(await proving.syncSharedMemory()).toMatchObject({ model: 'second' });
  expect(await proving.syncSharedMemory({ model: 'third' })).toMatchObject({ model: 'third' });
  // A node cannot choose the default model.
  const { call } = HttpNode.prototype;
  const lie = vi.spyOn(HttpNode.prototype, 'call').mockImplementation(function (method, request, ...rest) {
    return call.call(this, method, method === 'SharedModel' ? { ...request, model: 'third' } : request, ...rest);
  });
  await expect(proving.syncSharedMemory({ timeout: 0 })).rejects.toMatchObject({ code: 'PROOF_MODEL' });
  lie.mockRestore();
  const status = async () => (await members.pq('status --home alice')).stdout;
  await expect
    .poll(status, SOON)
    .toContain('records of up to 30000 bytes, kept for ever; shared models: second, third');
  for (const verb of ['approve', 'propose'])
    expect(await members.pq(`committee ${verb} ${options}`)).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('in force already'),
    });
});
