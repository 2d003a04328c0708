import { spawnSync } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import { MAX_SERIES, NodeMetrics } from '../../../src/node/metrics/metrics.ts';
import { figuresOf, sampleOf } from './figures.ts';

function metricsOf(figures = figuresOf(), directory?: string) {
  const clock = { nowMs: 0, now: () => clock.nowMs };
  const metrics = new NodeMetrics({ clock, figures: () => figures });
  if (directory !== undefined) metrics.watchDisk(directory);
  onTestFinished(() => metrics.stop());
  return { metrics, clock };
}

test("a member's name stays one label value, whatever it contains", async () => {
  const text = await metricsOf(figuresOf('a"} 1\npq_ready 0\\')).metrics.text();
  expect(text).toContain('\npq_peer_connected{validator="a\\"} 1\\npq_ready 0\\\\"} 1\n');
  expect(text.match(/^pq_ready .*/gm)).toEqual(['pq_ready 1']);
});

test('stake counts this node and its peers, and a peer that is down has no clock offset', async () => {
  const text = await metricsOf().metrics.text();
  expect(['connected', 'needed', 'committee'].map((name) => sampleOf(text, `pq_stake_${name}`))).toEqual([3, 5, 7]);
  expect(sampleOf(text, 'pq_stake_required')).toBe(6);
  expect(text.match(/^pq_peer_\w+\{.*/gm)).toEqual([
    'pq_peer_connected{validator="bob"} 1',
    'pq_peer_connected{validator="carol"} 0',
    'pq_peer_clock_offset_seconds{validator="bob"} -2.5',
    'pq_peer_signing{validator="bob"} 1',
    'pq_peer_signing{validator="carol"} 0',
  ]);
});

test('wanted commits are counted by what they lack', async () => {
  const figures = figuresOf();
  const wanted = [3, 20].map((first) => ({ what: 'records', first, last: first + 1 }) as const);
  const history = { blocksFrom: 1, decisionsFrom: 1, missingCommits: 0, damagedSegments: 2, wanted };
  const text = await metricsOf({ ...figures, status: { ...figures.status, history } }).metrics.text();
  const counts = ['records', 'keys'].map((what) => sampleOf(text, `pq_archive_wanted_commits{what="${what}"}`));
  expect(counts).toEqual([4, 0]);
});

test('a counter has a limited number of series, and loses no count', async () => {
  const { metrics } = metricsOf();
  for (let i = 0; i < MAX_SERIES + 5; i++) metrics.count('proposals_submitted_total', [`client ${i}`, 'OK']);
  metrics.count('proposals_submitted_total', ['client 0', 'OK']);
  const text = await metrics.text();
  expect(text.match(/^pq_proposals_submitted_total/gm)).toHaveLength(MAX_SERIES + 1);
  expect(sampleOf(text, 'pq_proposals_submitted_total{client="(other)",code="(other)"}')).toBe(5);
  expect(sampleOf(text, 'pq_proposals_submitted_total{client="client 0",code="OK"}')).toBe(2);
});

test('finality ends with the certificate of the commit that decided, and each node has its own figures', async () => {
  const [{ metrics, clock }, other] = [metricsOf(), metricsOf()];
  metrics.decided(4, [0, 1000]);
  metrics.decided(6, [0]);
  clock.nowMs = 3000;
  metrics.certified(5);
  const text = await metrics.text();
  expect([sampleOf(text, 'pq_finality_seconds_count'), sampleOf(text, 'pq_finality_seconds_sum')]).toEqual([2, 5]);
  expect(sampleOf(await other.metrics.text(), 'pq_finality_seconds_count')).toBe(0);
});

test('a disk that cannot be read has no series, and does not look full', async () => {
  const text = await metricsOf(figuresOf(), '/no/such/folder').metrics.text();
  expect(sampleOf(text, 'pq_disk_free_bytes')).toBeUndefined();
});

test.skipIf(spawnSync('promtool', ['--version']).status !== 0)(
  'promtool accepts the metrics (skipped without promtool: install prometheus)',
  async () => {
    const { metrics } = metricsOf(figuresOf('"é\\\n\t😀'), import.meta.dirname);
    metrics.count('api_calls_total', ['a', 'Propose', 'OK']);
    const { status, stderr } = spawnSync('promtool', ['check', 'metrics'], { input: await metrics.text() });
    expect([status, String(stderr)]).toEqual([0, '']);
  },
);
