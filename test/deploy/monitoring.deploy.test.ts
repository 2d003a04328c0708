import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { dashboard } from '../../scripts/dashboard.ts';
import { freePorts } from '../../src/devnet/ports.ts';
import { METRICS, PREFIX } from '../../src/node/metrics/definitions.ts';
import { Running } from '../cli/running.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { POLL, ROOT, run, start } from './processes.ts';
import { installed } from './programs.ts';

const read = (file: string) => readFileSync(join(ROOT, file), 'utf8');
const RULES_FILE = 'deploy/chart/alerts.yaml';
const RULES = parse(read(RULES_FILE)).groups.flatMap(({ rules }) => rules);
const DASHBOARD = JSON.parse(read('deploy/dashboard.json'));
const NODES = [0, 1, 2, 3];
/** The idle network must stay without alerts for so many evaluations of the rules. */
const IDLE_EVALUATIONS = 10;

test('each alert links to a heading of the guide, and uses only metrics that exist', () => {
  const links = ['docs/operate.md', 'docs/history.md', 'docs/learning.md'].flatMap((page) =>
    Array.from(
      read(page).matchAll(/^#+ (.+)$/gm),
      ([, title]) => `${page}#${title.toLowerCase().replaceAll(' ', '-')}`,
    ),
  );
  for (const { annotations, expr } of RULES) {
    expect(links).toContain(annotations.runbook_url);
    for (const [, name] of expr.matchAll(new RegExp(`${PREFIX}(\\w+?)(?:_bucket)?\\b`, 'g'))) {
      expect(METRICS).toHaveProperty(name);
    }
  }
});

test('promtool shows for each alert that it fires on its fault, and not before', async (context) => {
  const promtool = installed(context, 'promtool', 'prometheus');
  const file = 'test/deploy/alerts.test.yaml';
  const checks = parse(read(file)).tests.flatMap((each) => each.alert_rule_test);
  for (const { alert } of RULES) {
    const outcomes = checks.filter(({ alertname }) => alertname === alert).map((each) => 'exp_alerts' in each);
    expect(new Set(outcomes), alert).toEqual(new Set([true, false]));
  }
  await run(promtool, ['check', 'rules', RULES_FILE]);
  expect(await run(promtool, ['test', 'rules', file])).toContain('SUCCESS');
});

test('deploy/dashboard.json is the output of npm run dashboard', () => {
  expect(DASHBOARD).toEqual(JSON.parse(JSON.stringify(dashboard())));
});

test('Prometheus fills the dashboard from four validators, and alerts only when one is killed', {
  timeout: 400_000,
}, async (context) => {
  const prometheus = installed(context, 'prometheus');
  const folder = temporaryDirectory();
  const free = await freePorts(3 * NODES.length + 1);
  const [peers, apis, metrics, [web]] = [0, 1, 2, 3].map((i) => free.slice(i * NODES.length, (i + 1) * NODES.length));
  const nodes = NODES.map((i) => {
    const others = peers.filter((port) => port !== peers[i]).map((port) => `--peer=127.0.0.1:${port}`);
    const place = `node --validators 4 --node ${i + 1} --home home-${i} --port ${peers[i]} --api ${apis[i]} --metrics-listen ${metrics[i]}`;
    const node = new Running(
      [...place.split(' '), ...others, '--model', join(ROOT, 'examples/loan.json'), '--quiet'],
      folder,
    );
    onTestFinished(() => node.stop('SIGKILL'));
    return node;
  });
  const targets = metrics.map((port) => `127.0.0.1:${port}`);
  for (const target of targets) {
    await expect
      .poll(async () => (await fetch(`http://${target}/metrics`)).text(), POLL)
      .toMatch(/^pq_peers_connected 3$/m);
    await expect.poll(async () => (await fetch(`http://${target}/readyz`)).status, POLL).toBe(200);
  }

  // The rules fire at once here; promtool tests their waiting times. Two rules depend on this machine's disk and load.
  const rules = RULES.map((rule) => ({ ...rule, for: '0s' }));
  const ownAlerts = 'ALERTS{alertname!~"PqDiskAlmostFull|PqSlowSigning"}';
  writeFileSync(join(folder, 'rules.yaml'), stringify({ groups: [{ name: 'at-once', rules }] }));
  const config = {
    global: { scrape_interval: '1s', evaluation_interval: '1s' },
    rule_files: ['rules.yaml'],
    scrape_configs: [{ job_name: 'photon-quasar', static_configs: [{ targets }] }],
  };
  writeFileSync(join(folder, 'prometheus.yaml'), stringify(config));
  start(prometheus, [
    `--config.file=${folder}/prometheus.yaml`,
    `--storage.tsdb.path=${folder}/data`,
    `--web.listen-address=127.0.0.1:${web}`,
  ]);
  const get = async (path: string) => (await (await fetch(`http://127.0.0.1:${web}/api/v1/${path}`)).json()).data;
  const query = async (expression: string) => (await get(`query?query=${encodeURIComponent(expression)}`)).result;
  await expect.poll(() => query('up == 1'), POLL).toHaveLength(NODES.length);

  const propose = async () => {
    const record = { kind: 'loan', data: { amount: 5000, applicant: { risk: Math.random() / 10 }, secured: true } };
    const call = {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ record, wait: '30s' }),
    };
    await (await fetch(`http://127.0.0.1:${apis[0]}/pq.v1.Decisions/Propose`, call)).json();
  };
  const expressions = DASHBOARD.panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => expr));
  expect(expressions.length).toBeGreaterThan(15);
  const withoutData = async () => {
    await propose();
    const results = await Promise.all(
      expressions.map((each) => query(each.replaceAll('$instance', '.*').replaceAll('$__rate_interval', '5m'))),
    );
    return expressions.filter((_, i) => !results[i].some(({ value }) => Number.isFinite(Number(value[1]))));
  };
  await expect.poll(withoutData, { ...POLL, interval: 1000 }).toEqual([]);

  const evaluations = new Set<string>();
  const evaluated = async () => evaluations.add((await get('rules')).groups[0].lastEvaluation).size;
  await expect.poll(evaluated, POLL).toBeGreaterThan(IDLE_EVALUATIONS);
  const [group] = (await get('rules')).groups;
  expect(group.rules.map(({ health }) => health)).toEqual(RULES.map(() => 'ok'));
  // A scrape of a busy machine can miss its second, so only PqValidatorDown may have fired in between.
  expect(await query(`max_over_time(${ownAlerts.replace('!~"', '!~"PqValidatorDown|')}[10s])`)).toEqual([]);
  const firing = async () =>
    (await query(ownAlerts)).map(({ metric }) => `${metric.alertname} ${metric.instance}`).sort();
  await expect.poll(firing, POLL).toEqual([]);

  await nodes[3].stop('SIGKILL');
  const expected = [
    ...targets
      .slice(0, 3)
      .map((target) => `PqNoSpareStake ${target}`)
      .sort(),
    `PqValidatorDown ${targets[3]}`,
  ];
  await expect.poll(firing, POLL).toEqual(expected);
});
