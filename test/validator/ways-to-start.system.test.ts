/** One table of cases for the three ways to start a validator. */
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { stringify } from 'yaml';
import { connectQzmq } from '../../src/client.ts';
import { freePorts } from '../../src/devnet/ports.ts';
import { Agent, connect, createGenesis, initHome, startNode, validatorEntry } from '../../src/index.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { describeUpgrade } from '../../src/node/drive/upgrades.ts';
import { committeeOf } from '../../src/protocol/committee/committee.ts';
import { approvalLine } from '../../src/validator/approvals.ts';
import { devnetGenesis, devnetSeed } from '../../src/validator/devnet.ts';
import { flagOf } from '../../src/validator/given-settings.ts';
import { Running } from '../cli/running.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { makeUpgrade } from '../support/upgrades.ts';

const PASSWORD = 'correct horse';
const TOKEN = 'a-token-of-sixteen-characters';
const POLL = { timeout: 30_000, interval: 20 };

/** Each way resolves with a function that stops the validator, or rejects with the code of the refusal. */
const WAYS = {
  'pq start': (home, settings) => {
    writeFileSync(join(home, 'config.yaml'), stringify(settings));
    return run(['start', '--home', home], /"code":"STARTED"/);
  },
  'pq node': (home, settings) => {
    const flags = Object.entries(settings).flatMap(([name, values]) =>
      [values]
        .flat()
        .flatMap((value) => [flagOf(name), typeof value === 'object' ? JSON.stringify(value) : `${value}`]),
    );
    return run(['node', '--node', '1', '--validators', '1', '--home', home, '--quiet', ...flags], /Ctrl-C stops it/);
  },
  startNode: async (home, settings) => {
    const node = await startNode({ agent: new Agent(), home, log: () => {}, ...settings });
    onTestFinished(() => node.stop());
    return () => node.stop().then(() => node.exited);
  },
};

async function run(args, started) {
  const running = new Running(args, temporaryDirectory());
  onTestFinished(() => running.stop('SIGKILL'));
  await running.says(new RegExp(`${started.source}|^error [A-Z_]+: `, 'm'));
  const code = /^error ([A-Z_]+): /m.exec(running.output)?.[1];
  if (code !== undefined) throw Object.assign(new Error(running.output), { code, exitCode: await running.code() });
  return () => running.stop().then(() => running.code());
}

/** The home of a network of one. `pq node` has development keys in any case. */
async function prepare(way, hasDevelopmentKeys = way === 'pq node') {
  const home = temporaryDirectory();
  const file = (name, text) => {
    writeFileSync(join(home, name), text);
    return join(home, name);
  };
  const [port, clientPort, api] = await freePorts(3);
  const listen = `127.0.0.1:${port}`;
  const seed = hasDevelopmentKeys ? devnetSeed(0) : crypto.getRandomValues(new Uint8Array(32));
  const entry = validatorEntry(seed, { name: 'alice', endpoint: listen });
  const genesis = hasDevelopmentKeys
    ? devnetGenesis(1)
    : createGenesis({ consensus: 3, chainName: 'loans', validators: [entry] });
  await initHome(home, { genesis, seed, ...(way !== 'pq node' && { password: PASSWORD }) });
  file('validator.json', JSON.stringify(entry));
  const model = (kind) => file(`${kind}.json`, JSON.stringify({ kind, input: ['risk'], weights: [1], bias: 0 }));
  const settings = {
    ...{ listen, api, clientListen: `127.0.0.1:${clientPort}` },
    passwordFile: file('password', PASSWORD),
    apiTokenFile: file('token', TOKEN),
    models: [model('loan'), model('order')],
  };
  return { home, genesis, settings, file };
}

describe.each(Object.keys(WAYS))('%s', (way) => {
  test('puts the settings to use, and finishes a waiting call when it stops', async () => {
    const { home, genesis, settings, file } = await prepare(way);
    const stop = await WAYS[way](home, {
      ...settings,
      advertise: settings.listen,
      confidenceThreshold: 0.99,
      thresholds: { order: { approveBelow: 0.2, rejectAbove: 0.6 } },
      timeoutPhase: '1s',
      maxProposalsPerSec: 5,
      roundDelay: 100,
      retain: 'all',
      snapshotEvery: 2,
    });
    const url = `http://127.0.0.1:${settings.api}`;
    const metrics = async () =>
      (await fetch(`${url}/metrics`, { headers: { authorization: `Bearer ${TOKEN}` } })).text();
    await expect.poll(async () => (await fetch(`${url}/readyz`)).status, POLL).toBe(200);
    expect((await fetch(`${url}/metrics`)).status).toBe(401);
    const network = await connect(url, { genesis, token: TOKEN });

    // A risk of 2 gives p = 0.88, which the default threshold would reject.
    const verdictOn = async (kind, risk) => {
      const { id } = await network.propose({ kind, data: { risk } });
      return (await network.get(id, { votes: true })).votes[0].verdict;
    };
    expect(await Promise.all([verdictOn('loan', 2), verdictOn('loan', 9), verdictOn('order', 2)])).toEqual([
      'ABSTAIN',
      'REJECT',
      'REJECT',
    ]);
    await expect.poll(() => readdirSync(join(home, 'data/snapshots')), POLL).not.toEqual([]);

    await expect(connectQzmq(settings.listen, genesis)).rejects.toMatchObject({ code: 'QZMQ_MEMBERS_ONLY' });
    const client = await connectQzmq(settings.clientListen, genesis, { token: TOKEN });
    onTestFinished(() => client.close());
    const kernels = loadKernels();
    const committee = committeeOf(kernels, genesis);
    const change = (ms) =>
      makeUpgrade(kernels, committee, { stakes: [{ author: 0, stake: 2 }] }, { expiryMs: Date.now() + ms });
    const decisionOn = async ({ bytes }) => (await client.submit([bytes])[0].certified).decision.decision;
    if (way !== 'pq node') {
      expect(await decisionOn(change(20_000))).toBe('REJECTED');
      file('approvals.txt', approvalLine(describeUpgrade(change(0), committee)));
    }
    expect(await decisionOn(change(25_000))).toBe('APPROVED');
    await expect.poll(async () => (await client.status()).epoch, POLL).toBe(1);

    const post = async (call, request) => {
      const headers = { authorization: `Bearer ${TOKEN}`, 'content-type': 'application/json' };
      return (
        await fetch(`${url}/pq.v1.Decisions/${call}`, { method: 'POST', headers, body: JSON.stringify(request) })
      ).json();
    };
    const loan = (risk) => ({ kind: 'loan', data: { risk } });
    let isAnswered = false;
    const waiting = post('Propose', { record: loan(-9), wait: '20s' }).finally(() => (isAnswered = true));
    await expect.poll(async () => isAnswered || /^pq_api_waiting_calls\S* 1$/m.test(await metrics()), POLL).toBe(true);
    const batch = await post('ProposeMany', { records: Array.from({ length: 20 }, (_, i) => loan(-10 - i)) });
    expect(JSON.stringify(batch)).toContain('RATE_LIMITED');
    expect(await stop()).toBe(0);
    expect(await waiting).toMatchObject({ accepted: true });
  });

  test.each([
    ['DEVNET_LOOPBACK', { clientListen: '0.0.0.0:6001' }],
    ['CONFIG_TIMEOUT_PHASE', { timeoutPhase: '5s' }],
    ['CONFIG_RETENTION', { retain: 10, snapshotEvery: 0 }],
  ])('refuses with %s: %j', async (code, wrong) => {
    const { home, settings } = await prepare(way, true);
    await expect(WAYS[way](home, { ...settings, ...wrong })).rejects.toMatchObject({
      code,
      ...(way !== 'startNode' && { exitCode: 2 }),
    });
  });
});
