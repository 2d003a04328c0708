/** The files of periods that one real validator with short segments writes. */
import { setTimeout as delay } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { recordProposal } from '../../../src/app/record-format.ts';
import { Records } from '../../../src/app/records.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { encodeProposal } from '../../../src/protocol/blocks/proposal.ts';
import { openVerifier } from '../../../src/verify.ts';
import { judged, recordsNetwork } from '../../api/records-network.ts';
import { genesis as kvGenesis, newHome, startHome, work } from '../worked-home.ts';

const SOON = { timeout: 30_000 };
const ALWAYS = { sinceMs: 0, untilMs: Date.UTC(2200, 0) };
const loan = (n) => ({ kind: 'loan', data: judged(n % 3 ? 'approve' : 'reject', { n }) });

async function linesAt(service, times, between = async () => {}) {
  const lines = [];
  let pageToken = '';
  do {
    const page = await service.period({ ...times, checkpoint: '', pageToken });
    lines.push(...page.lines.split('\n').slice(0, -1));
    pageToken = page.nextPageToken;
    await between();
  } while (pageToken !== '');
  return lines;
}

async function verified(genesis, lines) {
  const ids = [];
  const period = await (await openVerifier(genesis)).verifyPeriod(lines, { onDecision: ({ id }) => ids.push(id) });
  return { ...period, ids };
}

async function decide(service, count) {
  const outcomes = [];
  for (let n = 0; n < count; n++) {
    const { id } = await service.records.propose(loan(n), SOON);
    outcomes.push(await service.records.get(id));
  }
  return outcomes;
}

test('every period between two times of decisions has exactly the decisions of that time', async () => {
  const network = await recordsNetwork(1);
  const { service } = await network.start(0, { segmentCommits: 25 });
  const outcomes = await decide(service, 16);
  await vi.waitFor(() => service.checkpoints.of('1-25'), SOON);
  const times = outcomes.flatMap(({ decidedMs }) => [decidedMs, decidedMs + 1]).slice(0, -2);
  for (const [i, sinceMs] of times.entries()) {
    for (const untilMs of times.slice(i).filter((time, j) => time > sinceMs && j % 3 === 1)) {
      const period = await verified(network.genesis, await linesAt(service, { sinceMs, untilMs }));
      const within = outcomes.filter(({ decidedMs }) => decidedMs >= sinceMs && decidedMs < untilMs);
      expect(period.ids).toEqual(within.map(({ id }) => id));
      expect(period.endsEarly).toBe(false);
    }
  }
});

test('a file of many pages is whole, although its segments are sealed while it is written', async () => {
  const network = await recordsNetwork(1);
  const { service } = await network.start(0, { segmentCommits: 40 });
  const outcomes = await Promise.all(Array.from({ length: 2000 }, (_, n) => service.records.propose(loan(n), SOON)));
  const lines = await linesAt(service, ALWAYS, () => decide(service, 10));
  const period = await verified(network.genesis, lines);
  expect(period.ids.toSorted()).toEqual(outcomes.map(({ id }) => id).sort());
  expect(period.endsEarly).toBe(true);
  await vi.waitFor(() => service.checkpoints.of('1-40'), SOON);
  const sealed = await verified(network.genesis, await linesAt(service, ALWAYS));
  expect(sealed.ids.slice(0, 2000)).toEqual(period.ids);
});

test('a file that ends at the border of a segment, or lacks a whole segment, is refused', async () => {
  const network = await recordsNetwork(1);
  const { service } = await network.start(0, { segmentCommits: 10 });
  await decide(service, 20);
  await vi.waitFor(() => service.checkpoints.of('1-30'), SOON);
  const lines = await linesAt(service, ALWAYS);
  const [first, second] = lines.flatMap((line, i) => (line.startsWith('{"seal"') ? i + 1 : []));
  const codeOf = (changed) => verified(network.genesis, changed).catch(({ code }) => code);
  expect(await codeOf(lines.slice(0, second))).toBe('PERIOD_CUT');
  expect(await codeOf([...lines.slice(0, second), lines.at(-1)])).toBe('PERIOD_GAP');
  expect(await codeOf(lines.toSpliced(first, second - first))).toBe('PERIOD_GAP');
  expect(await codeOf(lines.toSpliced(1, first - 1))).toBe('PERIOD_GAP');
});

test('commits without a seal stay provable when their blocks are deleted', async () => {
  const network = await recordsNetwork(1);
  const { service } = await network.start(0, { retain: 10, snapshotEvery: 10 });
  const outcomes = await decide(service, 1);
  // Old blocks go only when the commits after them span two seconds.
  while (service.proposals.certificate(outcomes[0].commit).length > 0) {
    outcomes.push(...(await decide(service, 1)));
    await delay(250);
  }
  const { ids } = await verified(network.genesis, await linesAt(service, ALWAYS));
  expect(ids).toEqual(outcomes.map(({ id }) => id));
});

test('a period after the last commit, and a wrong token, are errors', async () => {
  const { service } = await (await recordsNetwork(1)).start(0);
  await decide(service, 1);
  await expect(linesAt(service, { ...ALWAYS, sinceMs: Date.UTC(2199, 0) })).rejects.toMatchObject({
    code: 'PERIOD_EMPTY',
  });
  const pageAt = (pageToken) => service.period({ ...ALWAYS, checkpoint: '', pageToken });
  await expect(pageAt('x')).rejects.toMatchObject({ code: 'CURSOR_INVALID' });
  await expect(pageAt('99999.0.1.0.99999')).rejects.toMatchObject({ code: 'PERIOD_HOLE' });
});

test('proposals that are no records are counted apart, with a seal and without one', async () => {
  const node = await startHome(await newHome(), { segmentCommits: 20 });
  onTestFinished(() => node.stop());
  await work(node, 12);
  await vi.waitFor(() => node.service.checkpoints.of('1-20'), SOON);
  const period = await verified(kvGenesis, await linesAt(node.service, ALWAYS));
  expect(period).toMatchObject({ decisions: 0, others: { other: 12 } });
});

/** Proposes a record whose text is not canonical, as only a faulty member would. */
async function proposeGarbage(service) {
  const proposal = recordProposal(
    loadKernels(),
    loan(1),
    crypto.getRandomValues(new Uint8Array(16)),
    Date.now() + 20_000,
    {},
  );
  vi.spyOn(Records.prototype, 'checkTx').mockReturnValueOnce({ ok: true });
  await service.proposals.submit([encodeProposal({ ...proposal, body: Uint8Array.of(...proposal.body, 0x20) })]);
  await decide(service, 1);
}

test('a proposal that only claims to be a record leaves the period whole, and no record can pass as one', async () => {
  const network = await recordsNetwork(1);
  const { service } = await network.start(0);
  await proposeGarbage(service);
  const lines = await linesAt(service, ALWAYS);
  expect(await verified(network.genesis, lines)).toMatchObject({ decisions: 1, others: { malformed: 1 } });
  const place = lines.findIndex((line) => line.includes('"record"'));
  const { record, salt, expireTime, leaf, ...facts } = JSON.parse(lines[place]);
  const bytes = encodeProposal(
    recordProposal(loadKernels(), record, Uint8Array.fromBase64(salt), Date.parse(expireTime), {}),
  );
  const hidden = lines.with(place, JSON.stringify({ ...facts, proposal: bytes.toBase64(), leaf }));
  await expect(verified(network.genesis, hidden)).rejects.toMatchObject({ code: 'PERIOD_CHANGED' });
});

test('two files are one period exactly if no decision lies between them, and each decision counts once', async () => {
  const network = await recordsNetwork(1);
  const { service } = await network.start(0, { segmentCommits: 12 });
  const outcomes = await decide(service, 8);
  await vi.waitFor(() => service.checkpoints.of('1-12'), SOON);
  const times = outcomes.flatMap(({ decidedMs }) => [decidedMs, decidedMs + 1]).slice(0, -1);
  const later = await Promise.all(times.map((sinceMs) => linesAt(service, { ...ALWAYS, sinceMs })));
  for (const untilMs of times) {
    const first = await linesAt(service, { ...ALWAYS, untilMs });
    for (const [i, sinceMs] of times.entries()) {
      const hasGap = outcomes.some(({ decidedMs }) => decidedMs >= untilMs && decidedMs < sinceMs);
      const found = await verified(network.genesis, [...first, ...later[i]]).then(
        ({ ids }) => ids,
        ({ code }) => code,
      );
      expect(found).toEqual(hasGap ? 'PERIOD_GAP' : outcomes.map(({ id }) => id));
    }
  }
});

test('a file of an idle network joins the next one, although it ends early', async () => {
  const network = await recordsNetwork(1);
  const { service } = await network.start(0);
  await decide(service, 2);
  await delay(500);
  const midnightMs = Date.now();
  const first = await linesAt(service, { ...ALWAYS, untilMs: midnightMs });
  await decide(service, 2);
  const second = await linesAt(service, { ...ALWAYS, sinceMs: midnightMs });
  expect(await verified(network.genesis, [...first, ...second])).toMatchObject({ decisions: 4 });
});
