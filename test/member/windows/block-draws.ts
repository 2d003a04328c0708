/** Draws policies and records, and has the parts of a member that judge them, with the kernel or with its twin. */

import { recordIn, recordProposal } from '../../../src/app/record-format.ts';
import { loadHeap, loadKernels } from '../../../src/kernels/load.ts';
import { KindWindows } from '../../../src/member/windows/kind-windows.ts';
import { RUNS_KEY, runListOf } from '../../../src/member/windows/pages/page-store.ts';
import { Run } from '../../../src/member/windows/pages/run.ts';
import { singlePagesOf } from '../../../src/member/windows/pages/single-pages.ts';
import { WindowBook } from '../../../src/member/windows/window-book.ts';
import { RecordReading } from '../../../src/node/drive/record-reading.ts';
import { encodeProposal, identifyProposal } from '../../../src/protocol/blocks/proposal.ts';
import { FieldReader } from '../../../src/records/fields.ts';
import { KindReaders } from '../../../src/records/kind-readers.ts';
import { Rulebook } from '../../../src/records/rules/rulebook.ts';
import { SetCompiler } from '../../../src/records/windows/set-compiler.ts';
import { parseWindowSet } from '../../../src/records/windows/window-set.ts';
import { withWindows } from '../../../src/records/windows/window-values.ts';
import { SimArchiveDisk } from '../../../src/sim/edges/archive-disk.ts';
import { listOfNew } from '../../support/proposal-lists.ts';

const kernels = loadKernels();
const BUDGET = { untilMs: Infinity, signal: new AbortController().signal, onFailure() {} };
const MEASURES = ['count', 'since', 'sum(amount)', 'mean(amount)', 'min(tip)', 'max(tip)', 'distinct(shop)'];
const ODD_IDS = [
  '',
  ' 1',
  '1 ',
  '1.0',
  '1,00',
  '5E+15',
  '1.50',
  'José',
  'a"b',
  '\u007f',
  '10.0.0.1',
  '+31',
  '-_',
  '000',
  'x'.repeat(600),
];
const ODD_VALUES = [...ODD_IDS, null, undefined, true, false, 1.5, -7, 2 ** 53 - 1, 0.1 + 0.2, 1e-7, [1], { a: 1 }];

export function proposalOf(data, key, salt = new Uint8Array(16)) {
  const record = JSON.parse(JSON.stringify({ kind: 'card', key, data }));
  return identifyProposal(kernels, encodeProposal(recordProposal(kernels, record, salt, 1)));
}

export async function policyOf(file, conditions = [], lists = new Map()) {
  const set = parseWindowSet({ kind: 'card', ...file }, SetCompiler);
  const rules = conditions.map((when, i) => ({
    kind: 'card',
    name: `r${i}`,
    when,
    verdict: i % 2 ? 'approve' : 'reject',
  }));
  const paths = ['amount', 'tip', ...Object.keys({ ...file.windows, ...file.fields })];
  const fields = paths.map((path) => ({ path, wants: 'number', isOptional: true }));
  const models = [{ name: 'model', kind: 'card', reader: new FieldReader(fields) }];
  return { models, rulebook: await Rulebook.of(rules, lists, [set]), windows: [set], schemas: new Map() };
}

export function draws(random) {
  const pick = (items) => items[random.below(items.length)];
  const oddness = pick([0, 10, 80]);
  const cards = pick([1, 5, 300]);
  const disorderMs = pick([1, 20_000, 4_000_000]);
  const mostly = (value) => (random.chance(oddness) ? pick(ODD_VALUES) : value);
  const window = () => {
    const by = pick(['card', 'card', 'shop', 'to.card', ['card', 'shop']]);
    const isLabels = random.chance(150);
    return {
      by,
      over: pick(['10s', '2min', '1h']),
      value: isLabels ? pick(['reported', 'reporters']) : random.chance(30) ? 'sum(net)' : pick(MEASURES),
      ...(random.chance(150) && { from: 'own' }),
      ...(random.chance(150) && { where: pick(['amount > 20', 'channel == "web"']) }),
      ...(random.chance(250) && !isLabels && { only: pick(['approved', 'rejected']) }),
      ...(random.chance(200) && by === 'card' && { for: 'to.card' }),
    };
  };
  const number = (depth) =>
    depth > 0 && random.chance(500)
      ? `(${pick(['amount', 'w0', '-tip'])} ${pick([...'+-*/%'])} ${number(depth - 1)})`
      : pick(['amount', 'tip', 'w0', 'w1', 'w2', 'net', '0', '3', '0.1', '20.3', '64']);
  const condition = (depth) =>
    pick([
      () => `${pick(['amount', 'w1', 'w2', 'tip + 0.2'])} ${pick(['<', '<=', '>', '>=', '==', '!='])} ${number(2)}`,
      () => pick(['has(tip)', 'has(w0)', 'abroad', 'abroad == true', 'channel != "web"', 'card == to.card']),
      () => pick(['channel in ["app", "pos"]', 'shop in [1, 2]', 'shop == "1"', 'card == "1.0"']),
      ...(depth > 0
        ? ['&&', '||'].map((joint) => () => `(${condition(depth - 1)}) ${joint} !(${condition(depth - 1)})`)
        : []),
    ])();
  const timing = pick([{}, { time: 'time' }, { time: 'time', late: '30min' }]);
  const windows = Object.fromEntries(Array.from({ length: 3 + random.below(6) }, (_, i) => [`w${i}`, window()]));
  const card = () => mostly(`${pick(['C-', 'C-', 'C-', 'c', '0 c_', 'C.', '00', '-'])}${random.below(cards)}`);
  return {
    /** Each policy changes one window of the last. */
    policy() {
      windows[pick(Object.keys(windows))] = window();
      const conditions = Array.from({ length: 6 }, () => condition(2));
      return policyOf({ ...timing, windows, fields: { net: 'amount - 1' } }, conditions);
    },
    proposal(nowMs) {
      const timeMs = nowMs - random.below(disorderMs) + (random.chance(oddness) ? 300_000 + disorderMs / 2 : 0);
      const data = {
        card: card(),
        to: { card: card() },
        shop: mostly(random.below(pick([3, 200]))),
        amount: mostly((random.below(600) - 100) / 10),
        tip: random.chance(300) ? undefined : mostly(random.below(9) / 10),
        channel: mostly(pick(['web', 'app', 'shop'])),
        abroad: mostly(random.chance(500)),
        time: mostly(new Date(timeMs).toISOString()),
        ...(random.chance(oddness) && { [pick(['Card', 'w0', 'to.card', 'note'])]: 1 }),
      };
      return proposalOf(data, random.chance(200) ? undefined : `key ${random.below(5000)}`, random.bytes(16));
    },
  };
}

/** Its archive is empty, so each record is a first attempt. */
export class Member {
  nowMs = Date.UTC(2026, 0, 31);
  paths = { kernel: 0, twin: 0 };

  constructor(name, limits) {
    const stored = new Map();
    this.name = name;
    this.database = {
      limits,
      files: new SimArchiveDisk(),
      get: (key) => stored.get(`${key}`),
      range: () => [].values(),
      async writeThrough(writes) {
        for (const { key, value } of writes) stored.set(`${key}`, value);
      },
    };
  }

  start(policy = this.readers.policy) {
    this.book = new WindowBook(this.database, () => new Uint8Array(16), loadHeap(this));
    this.windows = undefined;
    this.load(policy);
    return this;
  }

  load(policy) {
    const former = this.windows;
    this.readers = new KindReaders(policy);
    const parts = {
      kernels,
      rules: {},
      book: this.book,
      archive: { mayHaveKey: () => false, recentById: () => undefined },
      readers: () => this.readers,
      clock: { systemMs: () => this.nowMs },
      time: { earliestMs: () => this.nowMs },
      name: () => 'alice',
    };
    this.reading ??= new RecordReading(parts);
    this.windows = new KindWindows(parts, policy.windows[0], former);
    former?.close();
  }

  /** All that a vote is made from: the windows, the outcome of the rules, and the inputs of the model. */
  async judge(block, { isOwn = false, isKept = true } = {}) {
    const { rulebook, models } = this.readers.policy;
    const isTwin = this.name === 'twin';
    const scanned = isTwin ? [] : this.reading.scanAll(listOfNew(block.map(({ proposal }) => proposal)));
    const records = block.map(({ proposal }, i) => scanned[i] ?? this.readers.one(recordIn(proposal)));
    const seen = this.windows.seeAll(block, records, { nowMs: this.nowMs, seenMs: this.nowMs, isOwn, isKept });
    const items = seen.map(({ set, values }, i) => withWindows(records[i], set, values));
    const rules = isTwin ? items.map((item) => rulebook.judge(item)) : await rulebook.ask(items, BUDGET);
    for (const { isByKernel } of seen) this.paths[isByKernel ? 'kernel' : 'twin']++;
    return items.map((item, i) => ({ windows: seen[i].values, rules: rules[i], inputs: models[0].reader.read(item) }));
  }

  /** The id of a record chooses its decision and its proposer. */
  decide(proposals) {
    const places = [...this.windows.counter.series.keys()];
    for (const { id, proposal } of proposals) {
      const decision = {
        ids: id,
        idAt: 0,
        timeMs: this.nowMs,
        hasKey: proposal.sender.length > 0,
        proposer: id[0] % 2 ? 'alice' : 'bob',
        isCarriedOut: id[1] < 150,
        isRejected: id[1] > 200,
      };
      this.windows.countSeen(decision, places, this.nowMs);
    }
    this.windows.countDue(this.nowMs);
  }

  label({ id, proposal }, label) {
    const { counter, labels } = this.windows;
    const record = counter.place(counter.read(recordIn(proposal).data), this.nowMs, false);
    labels.apply(counter.hashOf(`${id}`), record, [...counter.series.keys()], label);
  }

  async storedPages() {
    await this.book.flush();
    const runs = runListOf(this.database.get(RUNS_KEY)).map((facts) => new Run(this.database.files, facts));
    return Array.from(singlePagesOf(runs), (page) => Buffer.concat(page).toString('hex'));
  }
}
