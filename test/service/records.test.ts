import { describe, expect, it } from 'vitest';
import { Agent } from '../../src/agent/agent.ts';
import { recordKey } from '../../src/app/record-format.ts';
import { fromHex, toHex } from '../../src/common/bytes.ts';
import { PqError } from '../../src/common/errors.ts';
import { DEFAULT_RECORD_BYTES } from '../../src/protocol/constants.ts';
import { PendingRecords } from '../../src/service/pending.ts';
import { RecordService } from '../../src/service/records.ts';
import { Archives, COMMIT_MS, kernels, proposalOf } from '../node/archive/archives.ts';
import { ManualClock } from '../node/manual-clock.ts';

const loan = { kind: 'loan', key: 'loan-1', data: { amount: 5 } };
/** The archive has approved the keys `a-1`, `a-2`, … and rejected `r-1`, `r-2`, …. It keeps the bodies from commit 4 on. */
const decided = (key: string, amount = 1) => ({ kind: 'loan', key, data: { amount } });
const idOf = (key: string) => toHex(proposalOf(key).id);
const network = new Archives();
network.members[0]!.options = { keepBodiesMs: 26 * COMMIT_MS };
const { archivist } = (await network.run([0], 29)).members[0]!;
const BUSY = { code: 'NODE_BUSY', message: 'busy' };

/** A service whose admission takes everything, unless `node.answers` has another answer for the next call. */
function nodeOf(secret = 1) {
  const pending = new PendingRecords(new Uint8Array(16).fill(7));
  const node = { pending, taken: new Set<string>(), answers: [], doubted: [], isOverloaded: false };
  let salts = 0;
  const records = new RecordService({
    reading: { take: () => [] },
    kindGate: { refusalOf: () => undefined },
    ...{ kernels, archivist, pending, rules: {}, clock: new ManualClock(), saltKey: new Uint8Array(32).fill(secret) },
    timeWatch: { inBlockTime: (expiryMs) => expiryMs },
    randomSalt: () => new Uint8Array(16).fill(++salts),
    agent: { readers: new Agent().readers, unjudged: ({ kind }) => (kind === 'loan' ? null : 'Nobody judges this.') },
    own: async () => undefined,
    windows: { setOf: () => undefined },
    visibilityOf: () => undefined,
    metrics: { submitted: () => undefined },
    stands: ({ decided }) => decided.decision === 'REJECTED',
    admission: {
      maxRecordBytes: DEFAULT_RECORD_BYTES,
      isPending: (id) => node.taken.has(toHex(id)),
      overloadCheck: () => (_, isNew) => (node.isOverloaded && isNew() ? BUSY : null),
    },
    freshness: {
      isCurrent: true,
      require(claim) {
        if (node.doubted.includes(claim)) throw new PqError('NODE_STARTING', claim);
      },
    },
    queue: {
      async submit(proposals) {
        const answer = node.answers.shift();
        await new Promise(setImmediate);
        if (answer === 'fail') throw new PqError('STORE_DISK_FULL', 'full');
        return Array.from(proposals, ({ id }) => {
          if (answer === 'refuse') return { taken: false, ...BUSY };
          node.taken.add(toHex(id));
          return { taken: true, id };
        });
      },
    },
  });
  const send = async (record, options = {}) => (await records.submitMany([record], options))[0];
  return Object.assign(node, { records, send });
}

describe('the proposal of a record', () => {
  it('has a salt that only this node can make', async () => {
    const [first, again, other] = await Promise.all(
      [1, 1, 2].map((secret) => nodeOf(secret).send(loan, { expiryMs: 1 })),
    );
    expect(again).toEqual(first);
    expect(other.earlier.salt).not.toEqual(first.earlier.salt);
  });

  it('is refused under overload only if no earlier call or decision can belong to it', async () => {
    const node = nodeOf();
    const keyless = { kind: 'loan', data: {} };
    await node.send(loan);
    node.isOverloaded = true;
    const results = await node.records.submitMany([loan, decided('a-9'), decided('r-9'), decided('new'), keyless]);
    expect(results.map(({ taken }) => taken)).toEqual([true, true, true, false, false]);
    expect((await node.send(keyless, { expiryMs: 1 })).taken).toBe(true);
  });

  it('is the same for the same record under a key, also beside a rival, until admission settles it', async () => {
    const node = nodeOf();
    const first = await node.send(loan, { expiryMs: 1000 });
    const rival = await node.send({ ...loan, data: { amount: 6 } }, { expiryMs: 2000 });
    expect(rival.id).not.toBe(first.id);
    expect(await node.send(loan, { expiryMs: 2000 })).toEqual(first);
    expect(toHex(node.pending.newestUnder(recordKey(kernels, 'loan', loan.key)))).toBe(rival.id);
    node.pending.settled(fromHex(first.id), 0);
    expect((await node.send(loan, { expiryMs: 3000 })).earlier.expiryMs).toBe(3000);
  });

  it.each(['refuse', 'fail'])('is forgotten when admission says %s', async (answer) => {
    const node = nodeOf();
    node.answers = [answer];
    await node.send(loan, { expiryMs: 1000 }).catch(() => undefined);
    expect((await node.send(loan, { expiryMs: 3000 })).earlier.expiryMs).toBe(3000);
  });

  it.each([
    ['taken, then refused', ['take', 'refuse']],
    ['refused, then taken', ['refuse', 'take']],
  ])('stays the same after two calls at once: %s', async (_, answers) => {
    const node = nodeOf();
    node.answers = answers;
    await Promise.all([1000, 2000].map((expiryMs) => node.send(loan, { expiryMs })));
    expect((await node.send(loan, { expiryMs: 3000 })).earlier.expiryMs).toBe(1000);
  });

  it('is remembered for a bounded number of rivals', async () => {
    const node = nodeOf();
    await node.records.submitMany(Array.from({ length: 100 }, (_, amount) => ({ ...loan, data: { amount } })));
    expect(node.pending.under(recordKey(kernels, 'loan', loan.key))).toHaveLength(16);
  });

  it('is a new one each time for a record without key, salt and expiry', async () => {
    const results = await nodeOf().records.submitMany(Array(50).fill({ kind: 'loan', data: loan.data }));
    expect(new Set(results.map(({ id }) => id)).size).toBe(50);
  });

  it.each(['a-4', 'a-29', 'r-4', 'r-29'])('is the decided one for the same record under the key %s', async (key) => {
    const node = nodeOf();
    expect([(await node.send(decided(key))).id, node.taken.size]).toEqual([idOf(key), 0]);
  });

  it('is a new one after a rejection, for another record or on request', async () => {
    const node = nodeOf();
    await node.send(decided('r-4', 2));
    await node.send(decided('r-4'), { reconsider: true });
    expect(node.taken.size).toBe(2);
    expect((await node.send(decided('a-4'), { reconsider: true })).id).toBe(idOf('a-4'));
  });

  it('is not made under a key that only the archive remembers', async () => {
    expect((await nodeOf().send(decided('a-4', 2))).message).toMatch(
      /Another record was approved .* choose another key/,
    );
  });

  it('gets no advice to take another key if the approved record may be the same', async () => {
    const message = expect.stringMatching(/this may be your own record\.$/);
    expect(await nodeOf().send(decided('a-1'))).toMatchObject({ code: 'KEY_TAKEN', message, winner: idOf('a-1') });
  });

  it.each(['a-1', 'r-1'])('is found by its salt after the body under the key %s was deleted', async (key) => {
    expect((await nodeOf().send(decided(key), { salts: [new Uint8Array(16)] })).id).toBe(idOf(key));
  });

  it('is not made under a key while the node may be behind, and only an approval is returned then', async () => {
    const node = nodeOf();
    node.doubted = ['this key is free', 'this is the newest decision under its key'];
    const results = await node.records.submitMany([loan, decided('r-4'), decided('a-4')]);
    expect(results.map(({ code, id }) => code ?? id)).toEqual(['NODE_STARTING', 'NODE_STARTING', idOf('a-4')]);
  });

  it('is not made when no model of the node judges the kind', async () => {
    expect((await nodeOf().send({ ...loan, kind: 'order' })).code).toBe('KIND_UNJUDGED');
  });
});
