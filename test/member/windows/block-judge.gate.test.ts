import { deepStrictEqual } from 'node:assert';
import { expect, test } from 'vitest';
import { loadList } from '../../../src/validator/policy/lists.ts';
import { seeded } from '../../support/random.ts';
import { draws, Member, policyOf, proposalOf } from './block-draws.ts';

const SEEDS = Array.from({ length: Number(process.env.BLOCK_SEEDS ?? 12) }, (_, i) => i + 1);
const TINY_CACHE = { generation: 400, changedEntries: 50, changedNumbers: 1e6 };
const BY_CARD = { spent: { by: 'card', over: '1h', value: 'sum(amount)' } };

const pick = (random, items) => items[random.below(items.length)];

/** Does the same with both members, and compares the results exactly. */
async function withBoth([kernel, twin], work) {
  deepStrictEqual(await work(kernel), await work(twin));
}

test.each(SEEDS)('the kernel and its twin judge and store alike (seed %i)', async (seed) => {
  const random = seeded(seed);
  const draw = draws(random);
  const first = await draw.policy();
  const limits = seed % 3 === 0 ? TINY_CACHE : undefined;
  const both = [seed % 2 ? 'wasm' : 'wasm-scalar', 'twin'].map((name) => new Member(name, limits).start(first));
  let open = [];
  for (let step = 0; step < 24; step++) {
    const nowMs = both[0].nowMs + random.below(random.chance(100) ? 2_000_000 : 5000);
    for (const member of both) member.nowMs = nowMs;
    const block = Array.from({ length: 1 + random.below(random.chance(100) ? 300 : 40) }, () => draw.proposal(nowMs));
    open = random.shuffled([...open, ...block]);
    block.splice(random.below(block.length), 0, open[0]);
    const sight = { isOwn: random.chance(500), isKept: random.chance(900) };
    await withBoth(both, (member) => member.judge(block, sight));
    const decided = random.chance(500) ? open.splice(0, random.below(open.length + 1)) : [];
    const label = { member: pick(random, ['alice', 'bob']), order: step, reject: true };
    for (const member of both) {
      member.decide(decided);
      member.label(block[0], label);
      member.windows.inFlight.expire(nowMs);
    }
    if (random.chance(200)) await withBoth(both, (member) => member.storedPages());
    if (random.chance(60)) for (const member of both) member.start();
    const next = random.chance(80) && (await draw.policy());
    if (next) for (const member of both) member.load(next);
  }
  await withBoth(both, (member) => member.storedPages());
  expect(both[0].paths.kernel).toBeGreaterThan(0);
  expect(both[1].paths.kernel).toBe(0);
});

test('the kernel reads ids of every length and times of every form as its twin does', async () => {
  const random = seeded(1);
  const policy = await policyOf({ time: 'time', windows: BY_CARD });
  const both = ['wasm', 'twin'].map((name) => new Member(name).start(policy));
  const block = Array.from({ length: 1500 }, (_, i) => {
    const second = new Date(1000 * random.below(2 ** 32)).toISOString().slice(0, 19);
    const fraction = pick(random, ['', '.5', '.123456789', '.1234567890', ',25', '.']);
    const letters = [...(second + fraction + pick(random, ['', 'Z', 'z', '+01:00', '-14:59', '+15:00', '+0100']))];
    if (random.chance(500)) letters[random.below(letters.length)] = pick(random, [...'012369 T:-']);
    return proposalOf({ card: 'x'.repeat(1 + (i % 200)), amount: 1, time: letters.join('') }, `${i}`);
  });
  for (const member of both) member.nowMs = Date.UTC(2200, 0);
  await withBoth(both, (member) => member.judge(block));
  await withBoth(both, ({ windows }) => Array.from(windows.inFlight.all(), ({ record }) => record));
});

test('plain records take the kernel with where, only, for, labels and computed fields, also in one busy group', async () => {
  const windows = {
    large: { by: 'card', over: '1h', value: 'count', where: 'amount > 100' },
    approved: { by: 'card', over: '1d', value: 'sum(net)', only: 'approved' },
    returned: { by: 'card', for: 'payee', over: '1d', value: 'count' },
    reported: { by: 'payee', over: '1d', value: 'reported' },
  };
  const member = new Member('wasm').start(await policyOf({ windows, fields: { net: 'amount - 1' } }));
  const block = Array.from({ length: 1000 }, (_, i) => proposalOf({ card: 'José', payee: i, amount: i }, `${i}`));
  const votes = await member.judge(block);
  expect(votes.at(-1).windows).toEqual([899, { decided: 0, assumed: 497_502 }, 0, 0]);
  expect(member.paths).toEqual({ kernel: 1000, twin: 0 });
});

test('new and late records take the kernel in a group with a long history', async () => {
  const member = new Member('wasm').start(await policyOf({ time: 'time', windows: BY_CARD }));
  const pay = async (hoursAgo, amount) => {
    const timeOf = (hours) => new Date(member.nowMs - 3_600_000 * hours).toISOString();
    const block = hoursAgo.map((hours) => proposalOf({ card: 'C', amount, time: timeOf(hours) }, `${hours} ${amount}`));
    const votes = await member.judge(block);
    member.decide(block);
    await member.book.flush();
    return votes.map(({ windows }) => windows[0]);
  };
  for (let hours = 900; hours > 0; hours -= 3) await pay([hours], 1);
  member.start();
  expect(await pay([0, 3, 600, 601.5, 1000], 10)).toEqual([10, 11, 11, 10, 10]);
  member.start();
  expect(await pay([0, 3, 600, 601.5, 1000], 100)).toEqual([110, 111, 111, 110, 110]);
  expect(member.paths.twin).toBe(0);
});

test.each([1, 2, 3])('moved pages and paused flushes change no window and no stored page (seed %i)', async (seed) => {
  const random = seeded(seed);
  const windows = { ...BY_CARD, shops: { by: 'card', over: '2h', value: 'distinct(shop)', only: 'approved' } };
  const policy = await policyOf({ time: 'time', windows });
  const both = ['wasm', 'twin'].map((name) => new Member(name, seed === 3 ? TINY_CACHE : undefined).start(policy));
  let sent = 0;
  const pay = async () => {
    const block = Array.from({ length: 10 }, () => {
      const time = new Date(both[0].nowMs - 60_000 * random.below(6000)).toISOString();
      return proposalOf({ card: random.below(3), shop: random.below(9), amount: sent, time }, `${sent++}`);
    });
    await withBoth(both, (member) => member.judge(block));
    for (const member of both) member.decide(block);
  };
  // The twin does not flush, so its pages stay in their groups.
  while (sent < 800) {
    await pay();
    await both[0].book.flush(0, { isOver: () => random.chance(50), next: pay });
  }
  await withBoth(both, async (member) => (await member.storedPages()).sort());
});

test('lists, host and address give the same votes and windows on both paths', async () => {
  const blocked = await loadList('blocked', { entries: ['bad.example'], holds: 'hosts' }, [], []);
  const file = {
    fields: { site: 'host(link)', client: 'address(ip)' },
    windows: { tries: { by: ['site', 'client'], over: '1h', value: 'count' } },
  };
  const conditions = ['link in blocked', '!(host(link) in blocked)', 'address(ip) == "192.0.2.5" && tries > 2'];
  const policy = await policyOf(file, conditions, new Map([['blocked', blocked]]));
  const block = [
    ['bad.example', '192.0.2.5'],
    ['https://BAD.example/pay', '::ffff:192.0.2.5'],
    ['ann@bad。example', ' 0xC0000205'],
    ['good.example', '192.0.2.5'],
    ['no host', 'no address'],
  ].map(([link, ip]) => proposalOf({ link, ip }, link));
  const kernel = new Member('wasm').start(policy);
  const votes = await kernel.judge(block);
  deepStrictEqual(votes, await new Member('twin').start(policy).judge(block));
  expect(votes.map(({ rules }) => rules.fired)).toEqual([['r0'], ['r0'], ['r0', 'r2'], ['r1'], []]);
  expect(kernel.paths.kernel).toBe(4);
});

test('the memory of the kernel stops growing, although new customers and new policies keep coming', async () => {
  const policy = await policyOf({ windows: BY_CARD });
  const member = new Member('wasm', { ...TINY_CACHE, generation: 4000 }).start(policy);
  const sizes = [];
  for (let round = 0; round < 60; round++) {
    const cards = Array.from({ length: 100 }, (_, i) => `${round} ${i}`);
    const block = cards.map((card) => proposalOf({ card, amount: 1 }, card));
    await member.judge(block);
    member.load(policy);
    member.decide(block);
    await member.book.flush();
    sizes.push(member.book.heap.instance.u8.length);
  }
  expect(sizes.at(-1)).toBe(sizes[15]);
  expect(member.paths.twin).toBe(0);
});

test('after a trap in the kernel, no page is stored, and a restart finds the last stored ones', async () => {
  const member = new Member('wasm').start(await policyOf({ windows: BY_CARD }));
  const blocks = [1, 2, 4].map((amount) => [proposalOf({ card: 'C', amount }, `${amount}`)]);
  await member.judge(blocks[0]);
  member.decide(blocks[0]);
  await member.book.flush();
  await member.judge(blocks[1]);
  member.windows.inFlight.rows.region.at = 2 ** 30;
  member.nowMs += 1;
  expect(() => member.decide(blocks[1])).toThrow(expect.objectContaining({ code: 'WINDOWS_KERNEL' }));
  await expect(member.book.flush()).rejects.toMatchObject({ code: 'WINDOWS_KERNEL' });
  expect(await member.start().judge(blocks[2])).toMatchObject([{ windows: [5] }]);
});
