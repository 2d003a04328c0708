/** The sender's say in its cases. The clock is virtual. */
import { expect, test } from 'vitest';
import { loan, reviewNetwork } from './network.ts';

async function honestNetwork(options) {
  const net = await reviewNetwork(options);
  net.lie = undefined;
  return net;
}

test('by default, the others wait for a sender that is down, also after their own restarts', async () => {
  const net = await honestNetwork({ terms: () => ({ needsSender: undefined }) });
  const id = await net.propose(1, loan());
  net.validators[1].crash('power');
  for (const i of [0, 2, 3]) await net.restart(i);
  await net.run(10_000);
  await net.answer(id, 'APPROVE', [0, 2, 3]);
  await net.run(60_000);
  expect(await net.get(id)).toMatchObject({ act: 'NOT_YET' });
  await net.wait(net.validators[1].start());
  await net.run(10_000);
  await net.answer(id, 'APPROVE', [1]);
  await net.run(5_000);
  expect(await net.get(id)).toMatchObject({ act: 'YES' });
});

test.each([undefined, true])(
  'a member with `sender: false` gives up only its own say, beside members with `sender: %s`',
  async (others) => {
    const net = await honestNetwork({ terms: (i) => ({ needsSender: i === 2 ? false : others }) });
    const [own, foreign] = [await net.propose(2, loan()), await net.propose(1, loan())];
    await net.answer(own, 'APPROVE', [0, 1, 3]);
    await net.answer(foreign, 'APPROVE', [0, 2, 3]);
    await net.run(10_000);
    expect(await net.get(own)).toMatchObject({ act: 'YES' });
    expect(await net.get(foreign)).toMatchObject({ act: 'NOT_YET' });
    expect(net.logs.flat()).not.toContain('REVIEW_SENDER_SKIPPED');
  },
);
