import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Ledger } from '../../../examples/ledger/ledger.ts';
import { connect, initHome } from '../../../src/index.ts';
import { devnetSeed } from '../../../src/validator/devnet.ts';
import { temporaryDirectory } from '../../node/temporary.ts';
import { accepted, genesisOf } from './members.ts';

test('all ledgers have one hash after SIGKILL inside a block and between blocks', async () => {
  const folder = temporaryDirectory();
  const genesis = genesisOf(4);
  const members = [];
  const start = async (index: number, kill?: string) => {
    const home = join(folder, `${index}`);
    if (!members[index]) await initHome(home, { genesis, seed: devnetSeed(index) });
    const options = JSON.stringify({ index, home, kill, peers: members.slice(0, index).map(({ address }) => address) });
    const child = fork(join(import.meta.dirname, 'ledger-member.ts'), [options], { execArgv: [] });
    const exited = once(child, 'exit');
    onTestFinished(() => child.kill('SIGKILL') && exited);
    const answer = async () => (await Promise.race([once(child, 'message'), exited]))[0];
    members[index] = { child, exited, answer, ...(await answer()) };
  };
  const storedAtDeath = async (index: number) => {
    expect(await members[index].exited).toEqual([null, 'SIGKILL']);
    const ledger = new Ledger(join(folder, `${index}/ledger.db`), 1000);
    const balances = ledger.balances();
    ledger.close();
    return balances;
  };
  await start(0);
  await Promise.all([start(1), start(2, 'inside'), start(3, 'between')]);
  const client = await connect(members[0].api, { genesis });
  const pay = () => accepted(client, { from: 'treasury', to: 'shop', amount: 400 });

  await pay();
  expect(await storedAtDeath(2)).toEqual({ treasury: 1000 });
  expect(await storedAtDeath(3)).toEqual({ treasury: 600, shop: 400 });
  await Promise.all([start(2), start(3)]);
  await pay();
  const last = await pay();

  const states = await Promise.all(
    members.map(({ child, answer }) => child.send({ ...last, proof: undefined }) && answer()),
  );
  expect(states[0].balances).toEqual({ treasury: 200, shop: 800 });
  expect(states).toEqual(Array(4).fill(states[0]));
});

test.each([{}, { amount: -1 }, { amount: 0.5 }, { amount: '1' }, { amount: 1, to: ['a'] }, { amount: 1, to: '\0' }])(
  'the ledger notes the malformed transfer %j, and keeps its balances',
  (data) => {
    const ledger = new Ledger(':memory:', 10);
    ledger.execute({ height: 1, records: [{ id: 'a', data: { from: 'treasury', to: 'shop', ...data } }] });
    expect(ledger.receipt('a')).toBe('MALFORMED');
    expect(ledger.balances()).toEqual({ treasury: 10 });
  },
);
