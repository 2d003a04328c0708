import { join } from 'node:path';
import { parse } from 'csv-parse/sync';
import { expect, onTestFinished, test } from 'vitest';
import { firstSchema } from '../../src/backtest/schema/first-schema.ts';
import { runPropose } from '../../src/cli/commands/propose.ts';
import { Terminal } from '../../src/cli/ui/terminal.ts';
import { importTable } from '../../src/cli/windows/import.ts';
import { Agent, startNode } from '../../src/index.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { fileOf } from './files.ts';

const NEWEST_FIRST = `ref,time,card,amount,shop,name
P-4,2026-03-02 14:00,+1555,400,A,Ann
P-3,2026-03-02 13:00,1555,400,closed,Bob
P-2,2026-03-02 12:00,1555,900,A,Bob
P-1,2026-03-02 11:00,+1555,400,A,Ann
`;

test("an import and a table follow the node's schema, and a veto costs only its row", async () => {
  const spent = { by: 'card', over: '1d', value: 'sum(amount)', match: 'exact' };
  const windows = fileOf(JSON.stringify({ kind: 'card', time: 'time', late: 'any', windows: { spent } }));
  const schema = await firstSchema(fileOf(NEWEST_FIRST), { windows, without: ['ref', 'name'] }, () => {});
  const rules = [
    { when: 'shop == "closed"', verdict: 'veto', reason: 'The shop is blocked' },
    { when: 'spent > 1000', verdict: 'reject' },
    { when: 'spent <= 1000', verdict: 'approve' },
  ];
  const policy = { windows: [windows], schemas: { card: fileOf(JSON.stringify(schema)) }, rules: { card: rules } };
  const node = await startNode({
    ...policy,
    agent: new Agent(),
    home: join(temporaryDirectory(), 'home'),
    api: 0,
    log: () => {},
  });
  onTestFinished(() => node.stop());
  const interrupt = new AbortController();
  const run = async (command, text: string, options = {}, onSending = () => {}) => {
    let [said, printed] = ['', ''];
    const terminal = new Terminal({ write: (part) => (said += part) }, {});
    const around = { terminal, signal: interrupt.signal, onSending, print: (part) => (printed += part) };
    const all = { api: [node.api], key: 'ref', wait: 60, zone: 'Europe/Berlin', ...options };
    const code = await command(fileOf(text), all, around).catch((error) => error.code);
    return { code, said, rows: parse(printed, { columns: true }) };
  };

  const history = 'ref,time,card,amount\nH-1,2026-03-02 09:00,+1555,500\n';
  const refusal = (words: string) => ({ code: 'RECORD_ROWS', said: expect.stringContaining(words) });
  expect(await run(importTable, history, { zone: undefined })).toMatchObject(refusal('--zone'));
  expect(await run(importTable, history.replace('500', ''))).toMatchObject(refusal('amount is missing'));
  expect(await run(importTable, history)).toMatchObject({ code: 0 });
  expect(await run(runPropose, history)).toMatchObject({ code: 'RECORD_FIELD' });
  expect(await run(runPropose, history, { zone: 'Europe/Berlin', allowMissing: ['shop'] })).toMatchObject(
    refusal('shop is missing'),
  );

  const { code, said, rows } = await run(runPropose, NEWEST_FIRST);
  expect(rows.map(({ key, decision, reason, act }) => `${key} ${decision} ${reason} ${act}`)).toEqual([
    'P-4 REJECTED QUORUM NO',
    'P-3 REFUSED RECORD_VETOED NO',
    'P-2 APPROVED QUORUM YES',
    'P-1 APPROVED QUORUM YES',
  ]);
  expect(code).toBe(1);
  expect(said).toMatch(/them: name.*Line 3: .*The shop is blocked/s);
  const { record } = await node.get(rows[3].id, { votes: true });
  expect(record.data).toEqual({ time: '2026-03-02T11:00:00+01:00', card: '+1555', amount: 400, shop: 'A' });

  const { said: interrupted } = await run(importTable, history.replace('H-1', 'H-2'), {}, () => interrupt.abort());
  expect(interrupted).toMatch(/Counted: 0 rows.*may have counted up to 1 further row.*Run the same command again/s);
});
