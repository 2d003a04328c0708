import { hash } from 'node:crypto';
import { cpSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../src/index.ts';
import { SOON, startMembers } from '../cli/members.ts';
import { reloadAnyway } from '../validator/override.ts';

const LOAN = { input: ['amount'], weights: [0], bias: -5 };

test('an auditor replays a vote after the model was replaced, and in a later epoch', async () => {
  const configOf = (name, folder) => {
    for (const file of ['fraud.onnx', 'fraud.onnx.json'])
      cpSync(new URL(`../../examples/${file}`, import.meta.url), join(folder, name, file));
    return 'models: [home:fraud.onnx, home:../alice.json]\nrules: {order: [{when: amount > 1e6, verdict: reject}]}';
  };
  const members = await startMembers({ alice: LOAN }, { configOf });
  const { folder, pq } = members;
  const order = { kind: 'order', data: { amount: 50, country: 'DE' } };
  const client = await members.client('alice');
  const { id } = await client.propose(order);
  writeFileSync(join(folder, 'alice/fraud.onnx.json'), '{"kind": "order", "input": ["amount", "land"]}');
  expect(await reloadAnyway(pq, 'alice')).toMatchObject({ code: 0 });

  await pq(`proof ${id} --signed-votes --home alice --out answer.json`);
  const verified = await pq('verify answer.json --genesis genesis.json --signed-votes');
  const [, signed] = /policy +([0-9a-f]{64})/.exec(verified.stdout);
  const policy = await pq(`policy show ${signed} --home alice --out models`);
  expect(hash('sha3-256', policy.stdout.trimEnd().split('\n').at(-1))).toBe(signed);
  writeFileSync(join(folder, 'record.jsonl'), JSON.stringify(order));
  const [model] = globSync('models/*/fraud.onnx', { cwd: folder });
  const scored = await pq(`model score ${model} record.jsonl`);
  expect(scored.stdout).toContain('1,0.006360,APPROVE');
  expect(scored.stdout + scored.stderr).not.toMatch(/never compared|warn/);
  const { signedVotes, ...unsigned } = JSON.parse(readFileSync(join(folder, 'answer.json'), 'utf8'));
  writeFileSync(join(folder, 'unsigned.json'), JSON.stringify(unsigned));
  expect(await pq('verify unsigned.json --genesis genesis.json')).toMatchObject({ code: 0 });
  expect(await pq('verify unsigned.json --genesis genesis.json --signed-votes')).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('lacks signed votes'),
  });
  const shown = JSON.parse((await pq(`policy show ${signed.slice(0, 16)} --home alice --json`)).stdout);
  expect(shown).toMatchObject({ id: signed, periods: [{ until: expect.any(String) }] });
  expect(shown.models[0].keyText).toContain('"input":["amount","country"]');
  const newest = JSON.parse((await pq('policy show --home alice --json')).stdout);
  expect(newest.id).not.toBe(signed);
  expect((await pq('policy show 00000000 --home alice')).stderr).toContain('POLICY_UNKNOWN');

  for (const step of ['approve', 'propose'])
    expect(await pq(`committee ${step} --home alice --stake alice=2`)).toMatchObject({ code: 0 });
  await members.ready('alice');
  const later = await client.propose({ kind: 'loan', data: { amount: 5 } });
  await pq(`proof ${later.id} --signed-votes --home alice --out later.json`);
  await pq('committee chain --home alice --out epochs.bin');
  const report = JSON.parse((await pq('verify later.json --genesis genesis.json --epochs epochs.bin --json')).stdout);
  expect(report).toMatchObject({ verified: true, epoch: 1, signedVotes: [{ validator: 'alice', policy: newest.id }] });

  const { stdout } = await pq('clients add kiosk --role read --scope own --home alice');
  const kiosk = await connect(members.apiOf('alice'), { token: /\S{32,}/.exec(stdout)[0] });
  const refusal = () => kiosk.get(id, { signedVotes: true }).catch(({ code }) => code);
  await expect.poll(refusal, SOON).toBe('CLIENT_DENIED');
});
