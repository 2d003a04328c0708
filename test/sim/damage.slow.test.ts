import { crc32 } from 'node:zlib';
import { expect, test } from 'vitest';
import { rowBytes } from '../../src/node/archive/segment.ts';
import { ENTRY_AT } from '../../src/protocol/proofs/archive-entry.ts';
import { Verifier } from '../../src/protocol/proofs/verifier.ts';
import { copied, damaged } from '../../src/sim/archive-scenarios.ts';
import { ARCHIVE_FILES, type DamageSettings } from '../../src/sim/damage.ts';
import { listedBy } from '../../src/sim/rules/archive-rules.ts';
import { seeds } from '../support/seeds.ts';
import { simulate } from './run.ts';

const FILES = Object.keys(ARCHIVE_FILES) as DamageSettings['file'][];
const WHEN = ['running', 'stopped', 'unread', 'crashed'] as const;

// The scenarios `damage` and `damage-alone` draw all combinations. These runs are the cheapest that have every kind of file.
test.each(
  seeds(
    FILES.map((file, i) => [file, WHEN[i % WHEN.length]!, i] as const),
    { gate: 2 },
  ),
)('a lone validator gives no wrong answer after one bit of a file has changed: %s, %s', async (file, when, seed) => {
  expect((await simulate(seed, damaged(1, { file, when })).run()).counters.damagedFiles).toBe(1);
});

test.each(seeds(['open', 'approved'] as const, { gate: 1 }))(
  'one of four validators repairs its %s file from the others',
  async (file) => {
    expect((await simulate(1, damaged(4, { file, when: 'running', isByte: true })).run()).counters.damagedFiles).toBe(
      1,
    );
  },
);

test.each(seeds([false, true], { gate: 0 }))(
  'a newcomer gets copied decisions that one member keeps, unless it hides one: %s',
  async (hides) => {
    const settings = copied(true);
    const simulation = simulate(1, {
      ...{ ...settings, archives: 1, hostileMs: 25_000 },
      // The keeper shortens its log after the copy, so that the newcomer cannot execute the old commits.
      partsOf: (index, parts) => ({
        ...settings.partsOf!(index, parts),
        ...(world.elapsedMs > 7_500 && { history: { ...parts.history, retain: 20 } }),
      }),
      script: (stage) => {
        settings.script!(stage);
        stage.at(7_500, () => stage.restart(validators[0]!, 10));
        for (let ms = 7_700; ms < 8_800; ms += 100) stage.at(ms, () => stage.submitRecord());
      },
    });
    const { validators, world } = simulation;
    if (hides) {
      world.clock.after(9_000, () => {
        // The keeper no longer sends its first row.
        const { archive } = validators[0]!.disk;
        const file = archive.names().find((name) => /^0+1-.*copied$/.test(name))!;
        const row = Buffer.alloc(rowBytes(4));
        archive.read(file, 0, row);
        row.writeUIntLE(0, ENTRY_AT.commit, 6);
        row.writeUInt32LE(crc32(row.subarray(0, -4), 0), row.length - 4);
        archive.write(file, 0, row);
      });
    }
    await simulation.measure();
    const [keeper, newcomer] = [validators[0]!.node!, validators[4]!.node!];
    expect(validators[1]!.node!.status().history!.decisionsFrom).toBeGreaterThan(1);
    if (hides) return expect(newcomer.status().history!.wanted![0]).toMatchObject({ what: 'decisions', first: 1 });
    const [kept, fetched] = [keeper, newcomer].map(({ service }) => listedBy(service, {}));
    const shown = (all: typeof kept) =>
      all!.map(({ id, decision, cursor, decidedMs }) => [id, decision, cursor, decidedMs]);
    expect([shown(fetched), newcomer.status().history!.wanted]).toEqual([shown(kept), []]);
    expect(fetched![0]).toMatchObject({ kind: 'loan', record: kept![0]!.record, votes: [] });
    const { proof } = await newcomer.service.records.get(fetched![0]!.id, { proof: true });
    await new Verifier(world.kernels, world.genesis).verifyProof(proof!, fetched![0]!.id);
  },
);
