/** No command passes in silence over a column or cell that rules and windows miss. */
import { expect, test } from 'vitest';
import { rowsOf, runPq } from '../cli/members.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { jsonFile, policyNode } from '../records/policy-node.ts';
import { fileOf } from './files.ts';

const SET = {
  kind: 'a',
  time: 'time',
  late: 'any',
  windows: { spent: { by: 'card', over: '1d', value: 'sum(amount)' } },
};
const POLICY = {
  lists: { blocked: ['X'] },
  rules: {
    a: [
      { when: 'has(payee) && payee in blocked', verdict: 'veto' },
      { when: 'has(tip) && tip > 9', verdict: 'reject' },
      { otherwise: 'approve' },
    ],
  },
};

async function commands(schema?: object) {
  const { node } = await policyNode({ windows: [SET], ...POLICY, schemas: schema && { a: schema } });
  const [api, windows] = [`--kind a --api ${node.api}`, `--windows ${jsonFile(SET)}`];
  const command =
    (words) =>
    (header, rows, flags = '') => {
      const lines = [`time,label,${header}`, ...rows.map((row, i) => `2026-03-01T10:0${i}Z,${i % 2},${row}`)];
      return runPq(temporaryDirectory(), `${words} ${fileOf(lines.join('\n'))} ${flags}`.trim());
    };
  return {
    imported: command(`windows import ${api}`),
    propose: command(`propose ${api} --no-key`),
    rehearse: command(
      `rehearse ${windows} --rules ${jsonFile({ ...POLICY, schemas: schema && { a: jsonFile(schema) } })}`,
    ),
    features: command(`model features ${windows}`),
  };
}

test('a table needs exactly one column for the field of a veto', async () => {
  const { propose, rehearse } = await commands();
  for (const run of [propose, rehearse]) {
    const renamed = ['card,amount,payee_id', ['A,1,X', 'A,1,Y']];
    expect(await run(...renamed)).toMatchObject({ code: 2, stderr: expect.stringContaining('payee, which a veto') });
    expect(await run(...renamed, '--allow-missing payee')).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('tip, which'),
    });
    expect(await run('card,amount,payee,payee', ['A,1,Y,Y', 'A,1,Y,X'])).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('differ in line 3'),
    });
  }
});

test('a table may lack an optional field of a veto, unless an undeclared column could be its misspelling', async () => {
  const text = { type: 'string' };
  const number = { type: 'number', minimum: 0 };
  const properties = { time: text, card: text, payee: text, amount: number, tip: number };
  const rows = ['A,1,X', 'B,1,Y'];
  for (const additionalProperties of [false, true]) {
    const { propose, rehearse } = await commands({ type: 'object', properties, additionalProperties });
    expect(await propose('card,amount,ref', rows, '--key ref')).toMatchObject({ code: 0 });
    for (const run of [propose, rehearse]) {
      const { code, stderr } = await run('card,amount', ['A,1', 'B,1']);
      expect(code, stderr).toBe(0);
      expect(stderr).not.toMatch(/payee|tip/);
      expect((await run('card,amount,paye', rows)).stderr).toContain('payee, which a veto');
    }
  }
  const { rehearse } = await commands({ type: 'object', properties, required: ['payee'] });
  expect((await rehearse('card,amount', ['A,1', 'B,1'])).stderr).toContain('payee, which a veto');
});

test('without a schema, commands that judge or import name the gaps, and every command refuses two different columns for a window', async () => {
  for (const [name, run] of Object.entries(await commands())) {
    expect((await run('card,amount,payee,amount', ['A,1,Y,900'])).stderr).toContain('differ in line 2');
    if (name === 'features') continue;
    const { stderr } = await run('card,amount,payee', ['A,1,', 'A,#N/A,Y', ',1,Y']);
    expect(stderr).toContain('1 record without amount, which a window reads, first in line 3');
    expect(stderr).toContain('1 record without card, which a window reads, first in line 4');
    if (name === 'imported') expect.soft(stderr).toContain('Known already: 0');
    else expect(stderr).toContain('1 record without payee, which a veto reads');
  }
});

test('no note repeats a flag, or names a gap that the schema allows', async () => {
  const text = { type: 'string' };
  const number = { type: 'number', minimum: 0 };
  const properties = { time: text, card: text, payee: text, amount: number, tip: number };
  const all = await commands({ type: 'object', properties, additionalProperties: false });
  for (const [name, run] of Object.entries(all)) {
    const flags = `--zone Asia/Tokyo ${['imported', 'propose'].includes(name) ? '--key ref' : ''}`;
    const { code, stderr } = await run('ref,card,amount,payee,tip', ['a,A,1,,1', 'b,,1,Y,1'], flags);
    expect(code, stderr).toBe(0);
    expect(stderr, name).not.toMatch(/Tokyo|record without|does not declare/);
  }
  const rows = ['A,1,Y,1,1', 'A,1,Y,1,1'];
  expect((await all.propose('card,amount,payee,tip,memo', rows)).stderr).toContain('do not have them: memo');
  expect((await all.rehearse('card,amount,payee,tipp,memo', rows)).stderr).toMatch(/do not have them: .*tipp/);
});

test('a first import with keys calls no row known', async () => {
  const { imported } = await commands();
  expect((await imported('ref,card,amount', ['a,A,1', 'b,,1'], '--key ref')).stderr).toContain('Known already: 0');
});

test('an import without keys warns of rows that it takes for earlier ones', async () => {
  const { imported } = await commands();
  const said = async (...rows) => (await imported('card,amount', rows)).stderr;
  expect(await said('A,600')).not.toContain('Warning');
  expect(await said('A,600', 'B,5')).toContain('windows took 1 row for rows of an earlier import');
});

test('an import with keys warns of a row that seems to correct an earlier one', async () => {
  const { imported } = await commands();
  const said = async (row) => (await imported('ref,card,amount', [row], '--key ref')).stderr;
  expect(await said('a,A,900')).not.toContain('Warning');
  expect(await said('a,A,90')).toContain('1 row had the key and time of an earlier row');
  expect(await said('a,A,90')).not.toContain('Warning');
});

test('the features of a table include the fields of its objects', async () => {
  const { features } = await commands();
  const { stdout } = await features('card,amount,meta', ['A,1,"{""channel"": ""web"", ""tries"": 2}"', 'A,2,{}']);
  expect(rowsOf(stdout)).toMatchObject([
    { 'meta.channel': 'web', 'meta.tries': '2' },
    { 'meta.channel': '', 'meta.tries': '' },
  ]);
});
