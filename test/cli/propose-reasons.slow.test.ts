import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { runPropose } from '../../src/cli/commands/propose.ts';
import { Terminal } from '../../src/cli/ui/terminal.ts';
import { Agent, SimpleModel, startNode } from '../../src/index.ts';
import { addClient } from '../../src/node/access/clients-file.ts';
import { startTestNetwork } from '../../src/testing.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { rowsOf } from './members.ts';

const TABLE = 'ref,debt,income,age\ngood,0,1,9\nbad,3,,2\nlisted,0,1,77\n';

function agentOf(bias = 2) {
  const agent = new Agent();
  const reasons = { income: { absent: { code: 'R01', text: '=No income, "sorry".' } } };
  const card = { kind: 'loan', reasons, reference: { debt: 0, income: 1, age: 1 } };
  agent.addModel(SimpleModel.of({ ...card, input: ['debt', 'present(income)', 'age'], weights: [1, -6, -0.1], bias }));
  agent.addModule('list', ({ data }) => ({
    verdict: data.age === 77 ? 'reject' : 'abstain',
    weight: 9,
    reason: 'Listed.',
  }));
  return agent;
}

function proposer() {
  const folder = temporaryDirectory();
  const [file, out] = [join(folder, 'loans.csv'), join(folder, 'out.csv')];
  writeFileSync(file, TABLE);
  const around = { terminal: new Terminal(new PassThrough().resume(), {}), signal: new AbortController().signal };
  return async (options, edit?) => {
    if (edit) writeFileSync(out, edit(readFileSync(out, 'utf8')));
    const code = await runPropose(file, { kind: 'loan', key: 'ref', wait: 60, out, ...options }, around);
    return { code, rows: rowsOf(readFileSync(out)) };
  };
}

test('--reasons adds the causes to rows that were not approved, also to the output of an earlier run', async () => {
  const node = await startNode({ agent: agentOf(), api: 0 });
  onTestFinished(() => node.stop());
  const propose = proposer();
  const plain = await propose({ api: [node.api] });
  expect(plain.rows[1]).not.toHaveProperty('reason1');
  const { code, rows } = await propose({ api: [node.api], reasons: true });
  expect(code).toBe(0);
  expect(rows).toMatchObject([
    { decision: 'APPROVED', reason1: '', reasonsNote: '' },
    {
      id: plain.rows[1].id,
      reason1: `'=No income, "sorry".`,
      code1: 'R01',
      reason2: 'debt is 3',
      code2: '',
      reason3: '',
    },
    { reason1: 'Listed.', reason2: '' },
  ]);
  for (const reasons of [true, false]) expect((await propose({ api: [node.api], reasons })).rows).toEqual(rows);
});

test.for([false, true])('an output without the column recordConfidence is continued; reasons: %s', async (reasons) => {
  const node = await startNode({ agent: agentOf(), api: 0 });
  onTestFinished(() => node.stop());
  const propose = proposer();
  const { rows } = await propose({ api: [node.api], reasons });
  expect(Number(rows[0].recordConfidence)).toBeCloseTo(0.993, 2);
  for (const lastColumns of [/,[^,\r\n]*$/gm, /(?:,[^,\r\n]*){2}$/gm]) {
    const continued = await propose({ api: [node.api] }, (text) => text.replace(lastColumns, ''));
    expect(continued.rows).toEqual(rows);
  }
});

test('a validator that approved a rejected row gives no reasons for it, and the next one is asked', async () => {
  let made = 0;
  const network = await startTestNetwork({
    consensus: 3,
    api: true,
    agent: () => agentOf(made++ === 0 ? -20 : 2),
    log: () => {},
  });
  onTestFinished(() => network.stop());
  const propose = proposer();
  const alone = await propose({ api: network.urls.slice(0, 1), reasons: true });
  expect(alone.rows[1]).toMatchObject({
    decision: 'REJECTED',
    reason1: '',
    reasonsNote: expect.stringContaining('did not'),
  });
  expect((await propose({ api: network.urls, reasons: true })).rows[1]).toMatchObject({
    code1: 'R01',
    reasonsNote: '',
  });
}, 60_000);

test('--reasons sends nothing with a token that may not ask for them', async () => {
  const home = temporaryDirectory();
  const apiTokenFile = join(home, 'shop.token');
  writeFileSync(apiTokenFile, addClient(home, 'shop', ['propose', 'read']));
  const node = await startNode({ agent: agentOf(), home, api: 0 });
  onTestFinished(() => node.stop());
  await expect(proposer()({ api: [node.api], apiTokenFile, reasons: true })).rejects.toMatchObject({
    code: 'CLIENT_DENIED',
  });
  await expect(proposer()({ api: [node.api], kind: undefined })).rejects.toMatchObject({ code: 'API_TOKEN' });
  expect(await node.get({ kind: 'loan', key: 'good' }).catch(({ code }) => code)).toMatch(/UNKNOWN/);
});

test('a row whose key is taken by a hidden record gets no NO, and keeps the answer of an earlier run', async () => {
  const home = temporaryDirectory();
  const [first, second] = ['first', 'second'].map((name) => {
    writeFileSync(join(home, name), addClient(home, name, ['propose', 'read'], { scope: 'own' }));
    return join(home, name);
  });
  const node = await startNode({ agent: agentOf(), home, api: 0 });
  onTestFinished(() => node.stop());
  const propose = proposer();
  const [good] = (await propose({ api: [node.api], apiTokenFile: first })).rows;
  expect(good).toMatchObject({ act: 'YES' });
  expect((await propose({ api: [node.api], apiTokenFile: second })).rows[0]).toEqual(good);
  const fresh = await proposer()({ api: [node.api], apiTokenFile: second });
  expect([fresh.code, fresh.rows[0]]).toMatchObject([1, { reason: 'KEY_TAKEN', act: 'NOT_YET' }]);
});
