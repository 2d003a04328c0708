import { readFileSync } from 'node:fs';
import { brotliDecompressSync } from 'node:zlib';
import { expect, test, vi } from 'vitest';
import { generator } from '../../../src/agent/training/random.ts';
import { PRIVATE_ROUNDS } from '../../../src/member/learning/privacy/accountant.ts';
import { Accounts } from '../../../src/member/learning/privacy/accounts.ts';
import { fingerprintOf } from '../../../src/member/learning/privacy/budget.ts';
import { noisySum } from '../../../src/member/learning/privacy/noisy-gradient.ts';
import type { LabelledRow, TrainingItem } from '../../../src/member/learning/private-labels.ts';
import { CrashingStore, gradientsIn, started } from './member.ts';

// The real function runs. The spy shows the rows that each gradient could sample.
vi.mock('../../../src/member/learning/privacy/noisy-gradient.ts', { spy: true });

const PRIVATE = { privacy: { epsilon: 8 }, lastRound: 100_000 };
const SEEDS = Number(process.env.BUDGET_SEEDS ?? 2);

const item = (data: TrainingItem['data'], reject: boolean): TrainingItem => ({ kind: 'transaction', data, reject });
const times = <Item>(length: number, make: (i: number) => Item): Item[] => Array.from({ length }, (_, i) => make(i));
/** Rows of 50 shops, of which one in 25 has the other label. */
const shops = (reject: boolean): TrainingItem[] =>
  times(2500, (i) => item({ origin: `shop-${i % 50}` }, i < 100 !== reject));

function restarted(store: CrashingStore, items: readonly TrainingItem[], options: object = PRIVATE) {
  const member = started(options, 2000, store, 0);
  for (const each of items) member.learner.teach(each);
  return member;
}

/** The rows of each gradient that leaves in so many rounds. */
async function rowsSent(rounds: number, member: ReturnType<typeof started>): Promise<(readonly LabelledRow[])[]> {
  const sent: (readonly LabelledRow[])[] = [];
  for (let round = 0; round < rounds; round++) {
    vi.mocked(noisySum).mockClear();
    if ((await gradientsIn(1, member)) > 0) sent.push(vi.mocked(noisySum).mock.lastCall![1]);
  }
  return sent;
}

test('new rows with the values of spent ones are used, and the spent ones are not, in any order of the file', async () => {
  const store = new CrashingStore();
  const [old, recent] = [shops(true), shops(false)];
  expect(await gradientsIn(201, restarted(store, old))).toBe(200);
  for (const file of [[...recent, ...old], [...old, ...recent], [...recent, ...old].reverse()]) {
    const [rows] = await rowsSent(1, restarted(store.copy(), file));
    expect(rows!.length).toBeGreaterThan(1900);
    expect(rows!.filter(({ reject }) => reject).length).toBeLessThanOrEqual(100);
  }
  expect(await gradientsIn(201, restarted(store, [...recent, ...old]))).toBe(200);
  expect(await gradientsIn(1, restarted(store, [...old, ...recent]))).toBe(0);
});

interface Customer {
  /** `unique`: its values tell it from all others. `numbered`: only its id does. `anonymous`: nothing does. */
  readonly type: 'unique' | 'numbered' | 'anonymous';
  readonly id: number;
  readonly origin: string;
  reject: boolean;
}

test.each(times(SEEDS, (i) => i + 1))(
  'no record exceeds its budget, whatever files, reports and crashes come, and new ones are used (seed %i)',
  async (seed) => {
    const random = generator(seed);
    const below = (limit: number): number => Math.floor(random() * limit);
    const shuffled = <Item>(items: Item[]): Item[] =>
      items
        .map((each) => [random(), each] as const)
        .sort(([a], [b]) => a - b)
        .map(([, each]) => each);
    const customers: Customer[] = [];
    const arrive = (count: number, only?: Customer['type']): Customer[] =>
      times(count, () => {
        const type = only ?? (['unique', 'numbered', 'anonymous'] as const)[below(3)]!;
        const id = customers.length;
        customers.push({ type, id, origin: `${type}-${type === 'unique' ? id : below(6)}`, reject: random() < 0.3 });
        return customers[id]!;
      });
    const byFingerprint = new Map<string, Customer>();
    const dataOf = (customer: Customer, column: string): TrainingItem['data'] => {
      const { type, id, origin } = customer;
      const data = { origin, ...(type === 'numbered' && { id }), ...(type === 'unique' && { [column]: 1 }) };
      byFingerprint.set(fingerprintOf(data), customer);
      return data;
    };
    const gradientsOf = new Map<Customer, number>();
    /** Anonymous records can only be counted together, by values and label. */
    const anonymous = new Map<string, number>();
    let store = new CrashingStore();
    const reported = new Set<Customer>();
    for (let start = 0; start < 10; start++) {
      arrive(below(250));
      for (const each of customers) if (each.type !== 'anonymous' && random() < 0.1) each.reject = !each.reject;
      const [share, column] = [random() < 0.5 ? 1 : random(), `column${below(3)}`];
      const listed = customers.filter((each) => random() < share && !(each.type === 'anonymous' && reported.has(each)));
      const copies = listed.filter(({ type }) => type !== 'anonymous' && random() < 0.3);
      const member = restarted(store, []);
      const report = (some: Customer[]): void => {
        for (const each of some) {
          reported.add(each);
          member.learner.report(
            `${each.id}`,
            { origins: [each.origin] },
            each.reject,
            fingerprintOf(dataOf(each, 'key')),
          );
        }
      };
      const learn = async (rounds: number): Promise<void> => {
        for (const rows of await rowsSent(rounds, member)) {
          for (const each of new Set(rows.map(({ fingerprint }) => byFingerprint.get(fingerprint!)!)))
            if (each.type !== 'anonymous') gradientsOf.set(each, (gradientsOf.get(each) ?? 0) + 1);
          for (const { source, reject } of rows) {
            const name = `${source} ${reject}`;
            if (name.startsWith('anonymous')) anonymous.set(name, (anonymous.get(name) ?? 0) + 1);
          }
        }
      };
      report([...reported]);
      await learn(below(3));
      for (const each of shuffled([...listed, ...copies, ...copies.slice(0, 9)]))
        member.learner.teach(item(dataOf(each, column), each.reject));
      await learn(below(150));
      report([...arrive(below(80)), ...customers.filter(({ type }) => type !== 'anonymous' && random() < 0.05)]);
      // The last gradient may be made, and noted only in part.
      store.isFull = random() < 0.5;
      await learn(store.isFull ? 1 : below(100));
      member.learner.stop();
      store.crash(random());
      store.isFull = false;
      if (random() < 0.15) store = moved(store);
    }
    expect(Math.max(...gradientsOf.values())).toBeLessThanOrEqual(PRIVATE_ROUNDS);
    expect(Math.max(...gradientsOf.values())).toBeGreaterThan(PRIVATE_ROUNDS / 2);
    for (const [name, count] of anonymous) {
      const { length } = customers.filter(({ origin, reject }) => `${origin} ${reject}` === name);
      expect(count, name).toBeLessThanOrEqual(PRIVATE_ROUNDS * length);
    }
    const newcomers = arrive(300, 'unique');
    const file = shuffled(customers.map((each) => item(dataOf(each, 'key'), each.reject)));
    const last = (await rowsSent(PRIVATE_ROUNDS, restarted(store, file)))[PRIVATE_ROUNDS - 1]!;
    const used = new Set(last.map(({ fingerprint }) => byFingerprint.get(fingerprint!)));
    // A fifth is held out.
    expect(newcomers.filter((each) => used.has(each)).length).toBeGreaterThan(210);
  },
);

/** The store of a home with new keys. */
function moved(from: CrashingStore): CrashingStore {
  const store = new CrashingStore();
  for (const [name, value] of from.entries) {
    void store.sync();
    new Accounts(store, 'origins').adopt(
      name.slice('privacy/origins'.length),
      JSON.parse(Buffer.from(value).toString()),
    );
  }
  void store.sync();
  return store;
}

test('records with new ids are used although spent ones have their values and labels', async () => {
  const store = new CrashingStore();
  const file = (length: number) => times(length, (id) => item({ id, origin: `shop-${id % 200}` }, true));
  await gradientsIn(200, restarted(store, file(200)));
  const [rows] = await rowsSent(1, restarted(store, file(400).reverse()));
  const recent = new Set(
    file(400)
      .slice(200)
      .map(({ data }) => fingerprintOf(data)),
  );
  expect(rows!.length).toBeGreaterThan(130);
  expect(rows!.filter(({ fingerprint }) => !recent.has(fingerprint!))).toEqual([]);
});

test('the budgets of a large table reach the store in portions, and all before its first gradient leaves', async () => {
  const store = new CrashingStore();
  const file = times(4000, (i) => item({ origin: `shop-${i}` }, true));
  expect(await gradientsIn(1, restarted(store, file))).toBe(1);
  store.crash();
  expect(await gradientsIn(1, restarted(moved(store), file))).toBe(0);
});

test('a member that has spent budgets sends no plain gradients, until its operator allows them', async () => {
  const store = new CrashingStore();
  await gradientsIn(1, restarted(store, shops(true)));
  for (const kept of [store, moved(store)]) {
    const member = restarted(kept, shops(true), { plainGradients: false });
    expect(await gradientsIn(3, member)).toBe(0);
    expect(member.learner.problems).toMatchObject([{ code: 'PRIVACY_SETTING_MISSING' }]);
    expect(member.learner.hasDroppedPrivacy()).toBe(true);
    const allowed = restarted(kept, shops(true), { plainGradients: true });
    expect([await gradientsIn(3, allowed), allowed.logged]).toEqual([3, []]);
    expect(allowed.learner.hasDroppedPrivacy()).toBe(false);
  }
});

/** The budgets of `shops(true)` after 120 gradients. */
function storeOf(fixture: string): CrashingStore {
  const store = new CrashingStore();
  const text = brotliDecompressSync(readFileSync(new URL(`../../compatibility/fixtures/${fixture}`, import.meta.url)));
  for (const [name, value] of Object.entries<string>(JSON.parse(String(text)))) store.setMeta(name, Buffer.from(value));
  return store;
}

test('budgets of release 0.1.0-c end on time for all rows with their values, and rows with other values have their own', async () => {
  const store = storeOf('4606d6c0/budgets.json.br');
  expect(await gradientsIn(1, restarted(store.copy(), shops(true), { plainGradients: false }))).toBe(0);
  expect(await gradientsIn(1, restarted(moved(store), shops(true)))).toBe(0);
  expect(await gradientsIn(100, restarted(store, shops(false)))).toBe(80);
  expect(await gradientsIn(1, restarted(store, [...shops(false), ...shops(true)]))).toBe(0);
  const others = times(200, (i) => item({ origin: `other-${i}` }, true));
  const [rows] = await rowsSent(1, restarted(store, [...others, ...shops(true)]));
  expect(rows!.filter(({ source }) => !String(source).startsWith('other'))).toEqual([]);
  // That release reads the head so, and finds no budget in NaN.
  expect(Number(String(Buffer.from(store.getMeta('privacy/origins')!)))).toBeNaN();
});

test('budgets of format 2 go on where they were, and those of a later format count as spent', async () => {
  const store = storeOf('budgets-2/budgets.json.br');
  expect(await gradientsIn(100, restarted(store.copy(), shops(true)))).toBe(80);
  store.setMeta('privacy/origins', Buffer.from('{"format":3}'));
  expect(await gradientsIn(1, restarted(store, shops(false)))).toBe(0);
});
