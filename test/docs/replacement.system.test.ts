import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../src/connect.ts';
import { freePorts } from '../../src/devnet/ports.ts';
import { SOON } from '../cli/members.ts';
import { readGuide } from './guides.ts';
import { openClone } from './runner.ts';
import { inBackground } from './transcript.ts';

const NAMES = ['alice', 'bob', 'carol', 'dave'];
const LEARNED = { timeout: 180_000, interval: 1000 };

test('after four members replace a model as the guide says, its fraud is stopped again', {
  timeout: 600_000,
}, async () => {
  const ports = await freePorts(2 * NAMES.length);
  const { clone: folder, read, terminalOf } = await openClone();
  const enter = await terminalOf('alice');
  const run = async (command) => {
    const result = await enter(command);
    expect(result, command).toMatchObject({ code: 0 });
    return result.output;
  };
  const section = readGuide('members.md').split('## Replace a shared model')[1];
  const [making, approving, switching, ...others] = section.match(/^```console.*?^```$/gms);
  expect(others).toEqual([]);
  let seed = 1;
  const next = () => {
    seed = (seed * 48271) % 2147483647;
    return seed % 1000;
  };
  const rowsOf = (name, isBad) =>
    Array.from({ length: 1000 }, () => [next(), next()]).map(([amount, km], i) => [
      name + i,
      amount,
      km,
      +isBad(amount, km),
    ]);
  const write = (file, rows, from, to) =>
    writeFileSync(
      join(folder, file),
      [['ref', 'amount', 'km', 'label'], ...rows].map((row) => row.slice(from, to)).join('\n'),
    );
  const hasten = (file) => {
    const model = JSON.parse(readFileSync(join(folder, file), 'utf8'));
    writeFileSync(join(folder, file), JSON.stringify({ ...model, intervalMs: 100 }));
  };

  // Neither file knows the fraud with a long distance, so only labels can teach it.
  write(
    'history.csv',
    rowsOf('', (amount) => amount > 900),
    1,
    4,
  );
  await run('pq learn history.csv --kind card --out learned.json --members 1 --rounds 100');
  hasten('learned.json');
  for (const [i, name] of NAMES.entries()) {
    const rows = rowsOf(name, (amount, km) => amount > 900 || km > 850);
    write(`${name}-payments.csv`, rows, 0, 3);
    write(`${name}-labels.csv`, rows, 0, 4);
    await run(`pq init --home ${name} --name ${name} --address 127.0.0.1:${ports[i]}`);
    const settings = `api: ${ports[NAMES.length + i]}\nmodels: [learned.json]\nplainGradients: true\n`;
    writeFileSync(join(folder, name, 'config.yaml'), settings);
  }
  await run(`pq genesis create {${NAMES}}/validator.json --chain cards --shared-model learned.json`);
  for (const name of NAMES) await run(inBackground(`pq start --home ${name} --genesis genesis.json`, name));
  const statusOf = async (name) => (await enter(`pq status --home ${name}`)).output;
  for (const name of NAMES) await expect.poll(() => statusOf(name), SOON).toMatch(/: ready\n.*4 of 4 validators/s);
  for (const name of NAMES) await enter(`pq propose ${name}-payments.csv --key ref --home ${name} --out ${name}.csv`);
  const report = (name) => run(`pq report ${name}-labels.csv --key ref --home ${name}`);
  for (const name of NAMES) await report(name);
  const [token] = /\S{32,}/.exec(await run('pq clients add tester --role propose,read --home alice'));
  const client = await connect(`http://127.0.0.1:${ports[NAMES.length]}`, { token });
  const act = async (km) => (await client.propose({ kind: 'card', data: { amount: 100, km } })).act;
  await expect.poll(() => act(950), LEARNED).toBe('NO');

  await read(making);
  hasten('cards-2.json');
  const [approvals, proposal] = approving.split(/^(?=alice\$ pq committee propose)/m);
  await read(`${approvals}\`\`\``);
  expect(await statusOf('alice')).not.toContain('MODEL_RETIRED');
  await read(`\`\`\`console\n${proposal}`);
  await expect.poll(() => act(950), SOON).toBe('YES');
  for (const name of NAMES) await expect.poll(() => statusOf(name), SOON).toContain('MODEL_RETIRED');
  expect(await statusOf('alice')).toContain('MODEL_UNTAUGHT');
  for (const name of NAMES) await read(switching.replaceAll('alice', name));
  expect(await statusOf('alice')).not.toContain('MODEL_UNTAUGHT');
  expect(await statusOf('alice')).not.toContain('MODEL_RETIRED');
  await expect.poll(() => act(950), LEARNED).toBe('NO');
  await expect.poll(() => act(100), SOON).toBe('YES');
  expect(await report('alice')).not.toContain('Shared models learn');
});
