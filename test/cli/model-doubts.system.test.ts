import { appendFileSync, copyFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { freePorts } from '../../src/devnet/ports.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { runPq } from './members.ts';
import { Running } from './running.ts';

const LIMIT = '[{when: tries > 3, verdict: reject}, {otherwise: approve}]';
const REPLAY = { time: 'time', late: 'any', windows: { tries: { by: 'card', over: '1d', value: 'count' } } };
const WINDOWS = 'windows: [order.json, lease.json]';

test.each(['models: [model.json]', 'review: {loan: {models: [model.json]}}'])(
  'the status, the doctor, a reload and a metric show a doubt of %s until the card settles it',
  async (setting) => {
    const problems = setting.startsWith('models') ? '0' : expect.any(String);
    const folder = temporaryDirectory();
    const pq = async (line: string) => {
      const { stdout, stderr } = await runPq(folder, line);
      // A reload answers on stderr.
      return stdout || stderr;
    };
    const [port, api] = await freePorts(2);
    vi.stubEnv('PQ_PASSWORD', 'correct horse');
    vi.stubEnv('PQ_OPEN_API', 'true');
    onTestFinished(() => void vi.unstubAllEnvs());
    await pq(`init --home alice --name alice --address 127.0.0.1:${port}`);
    await pq('genesis create alice/validator.json --chain loans');
    copyFileSync(join(import.meta.dirname, '../agent/fixtures/tree-releases/resumed.json'), join(folder, 'model.json'));
    writeFileSync(join(folder, 'model.json.json'), '{"kind": "*", "colour": "red"}');
    for (const kind of ['order', 'lease'])
      writeFileSync(join(folder, `${kind}.json`), JSON.stringify({ kind, ...REPLAY }));
    writeFileSync(join(folder, 'alice/config.yaml'), `${setting}\n${WINDOWS}\napi: ${api}\nrules: {order: ${LIMIT}}\n`);
    const node = new Running(['start', '--home', 'alice', '--genesis', 'genesis.json'], folder);
    onTestFinished(async () => void (await node.stop('SIGINT')));
    await node.says(/"code":"POLICY_DOUBTFUL".*windows of order .*false times/);
    const logged = node.output.split('\n').filter((line) => line.includes('MODEL_DOUBT'));
    expect(logged.map((line) => JSON.parse(line))).toMatchObject([
      { level: 'warn', code: 'MODEL_DOUBT', message: expect.stringContaining('"colour"') },
    ]);
    expect(node.output.match(/"info","code":"MODEL_UNCOMPARED"/g) ?? []).toHaveLength(
      Number(setting.startsWith('models')),
    );
    const gauges = async () => {
      const text = await (await fetch(`http://127.0.0.1:${api}/metrics`)).text();
      return ['doubts', 'problems'].map((name) => new RegExp(`^pq_model_${name}\\S* (\\d+)`, 'm').exec(text)[1]);
    };
    for (const command of ['status', 'doctor', 'model reload'])
      expect(await pq(`${command} --home alice`)).toMatch(/MODEL_DOUBT: .*"colour"/s);
    expect(await gauges()).toEqual(['1', problems]);
    writeFileSync(join(folder, 'model.json.json'), '{"kind": "*", "useTrees": "all", "missingValue": null}');
    expect(await pq('model reload --home alice')).not.toContain('MODEL_DOUBT');
    await expect.poll(gauges, { timeout: 20_000 }).toEqual(['0', problems]);
    writeFileSync(join(folder, 'model.json.sample.csv'), 'other,python_p\n1,0.5\n');
    expect(await pq('model reload --force --home alice')).toMatch(/previous models.*MODEL_SAMPLE.*line 2/s);
    rmSync(join(folder, 'model.json.sample.csv'));
    appendFileSync(join(folder, 'model.json'), ' ');
    expect((await pq('model reload --home alice')).includes('never compared')).toBe(setting.startsWith('models'));
    expect(await pq('model reload --home alice')).not.toContain('never compared');
    renameSync(join(folder, 'model.json.json'), join(folder, 'card'));
    expect(await runPq(folder, 'model reload --home alice')).toMatchObject({
      code: 2,
      // Without its card, a voting model also lacks its kind.
      stderr: expect.stringContaining(setting.startsWith('models') ? 'MODEL_KINDS' : 'MODEL_CARD_GONE'),
    });
    renameSync(join(folder, 'card'), join(folder, 'model.json.json'));
    writeFileSync(
      join(folder, 'alice/config.yaml'),
      `models: [model.json]\n${WINDOWS}\nreview: {loan: {models: [gone.json], within: 1h}}\nrules: {order: ${LIMIT}, lease: ${LIMIT}}`,
    );
    for (const command of ['status', 'doctor'])
      await expect
        .poll(() => pq(`${command} --home alice`), { timeout: 60_000 })
        .toMatch(/POLICY_CHANGED: .*config\.yaml/);
    const reloaded = await pq('model reload --home alice');
    expect(reloaded).toContain('A restart is needed');
    expect(reloaded).toMatch(/^warn POLICY_DOUBTFUL: Rules or your code may limit windows of lease/m);
    await node.says(/"warn","code":"POLICY_DOUBTFUL".*windows of lease /);
    expect(await pq('status --home alice')).not.toContain('POLICY_CHANGED');
    expect(await pq('doctor --home alice')).toContain('gone.json');
  },
);
