import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { freePorts } from '../../src/devnet/ports.ts';
import { Running } from './running.ts';

describe('pq', () => {
  let folder: string;
  const running: Running[] = [];
  const pq = (...args: readonly string[]): Running => {
    const started = new Running(args, folder);
    running.push(started);
    return started;
  };

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'pq-devnet-'));
  });
  afterEach(async () => {
    await Promise.all(running.splice(0).map((one) => one.stop('SIGKILL')));
    rmSync(folder, { recursive: true, force: true });
  });

  it('node ×3, started in any order: a client sees decisions, every node the phases; rubbish changes nothing', async () => {
    const [first, second, third] = (await freePorts(3)) as [number, number, number];
    // The one that the others name as their peer comes up last.
    const three = pq('node', '--node', '3', '--port', String(third), '--peer', `localhost:${first}`, '--verbose');
    const two = pq('node', '--node', '2', '--port', String(second), '--peer', `localhost:${first}`);
    await two.says(/listens at/);
    const one = pq('node', '--node', '1', '--port', String(first), '--peer', `localhost:${first}`);
    await one.says(/tolerates 1 faulty node; a quorum of 3 decides/);
    for (const node of [one, two, three]) await node.says(/INSECURE[\s\S]*(?:connected[\s\S]*){2}/);

    const client = pq('client', '--endpoint', `localhost:${first}`);
    expect(await client.code()).toBe(0);
    expect(client.output).toMatch(/10 proposals: \d+ approved, \d+ rejected, 0 in conflict, \d+ expired/);
    expect(client.output).toMatch(/p50 .*p95 .*p99/);
    await three.says(/(?:HORIZON .*signed by node-1 node-2 node-3[\s\S]*?){10}/);
    for (const node of [one, two]) {
      await node.says(/PHOTON .*\n(?:.* WAVE .*\n)+.* FOCUS .*\n.* PRISM .*\n.* HORIZON /);
      await node.says(/(?: {2}a payment of .*\n[\s\S]*?){9}/);
      const lines = [...node.output.matchAll(/^([A-Z]{7,8}) +(\S+ %|–) +a payment of 100 for ([^\s,]+)/gm)];
      expect(lines).toHaveLength(9);
      for (const [, decision, sure, origin] of lines)
        expect(client.output).toMatch(new RegExp(`${decision} +${sure} .*${origin}`));
    }

    for (const junk of [randomBytes(50_000), Buffer.alloc(300_000), Buffer.from('GET / HTTP/1.1\r\n\r\n')]) {
      // The node may reset the connection, or wait for more: either is good.
      const socket = connect(first, '127.0.0.1').on('error', () => {});
      socket.write(junk, () => setTimeout(() => socket.destroy(), 200));
      await new Promise((resolve) => socket.once('close', resolve));
    }
    const busy = pq('node', '--node', '1', '--port', String(first), '--home', join(folder, 'another'));
    expect([await busy.code(), busy.output]).toEqual([2, expect.stringMatching(/\nerror QZMQ_PORT_IN_USE: /)]);
    const same = pq('node', '--node', '2', '--port', String((await freePorts(1))[0]));
    expect([await same.code(), same.output]).toEqual([2, expect.stringMatching(/\nerror STORE_LOCKED: /)]);
    const other = pq('client', '--endpoint', `localhost:${first}`, '--validators', '3');
    expect([await other.code(), other.output]).toEqual([
      2,
      expect.stringMatching(/\nerror QZMQ_OTHER_NETWORK: .*leave out --validators/),
    ]);

    writeFileSync(join(folder, 'records.ndjson'), '{"origin":"https://a.example","from":3,"to":4,"amount":5}\n');
    const again = pq('client', '--endpoint', `localhost:${third}`, '--file', 'records.ndjson', '--json');
    expect(await again.code()).toBe(0);
    const report: unknown = JSON.parse(again.output.slice(again.output.indexOf('{\n')));
    expect(report).toMatchObject({
      records: 1,
      refused: 0,
      unknown: 0,
      outcomes: [{ line: 1, origin: 'https://a.example', state: 'FINAL' }],
    });

    const genesis = join(folder, '.pq/devnet-of-4/node-1/genesis.json');
    const proven = pq('client', '--endpoint', `localhost:${second}`, '--file', 'records.ndjson', '--proof', 'p.bin');
    expect([await proven.code(), proven.output]).toEqual([0, expect.stringMatching(/proof of [0-9a-f]{64}: p\.bin/)]);
    const id = /proof of ([0-9a-f]{64})/.exec(proven.output)![1]!;
    const verified = pq('verify', 'p.bin', '--genesis', genesis, '--id', id);
    expect([await verified.code(), verified.output]).toEqual([0, expect.stringContaining('VERIFIED  commit')]);
    expect(verified.output).toMatch(new RegExp(`proposal +${id}\n +decision +(?:APPROVED|REJECTED|EXPIRED) `));
    // More than the account has: approved by the models, and not carried out.
    writeFileSync(join(folder, 'much.ndjson'), '{"origin":"https://library.example.org","amount":9000000000000}\n');
    const much = pq('client', '--endpoint', `localhost:${first}`, '--file', 'much.ndjson');
    expect([await much.code(), much.output]).toEqual([
      1,
      expect.stringContaining('not carried out: INSUFFICIENT_BALANCE'),
    ]);

    // Without a quorum there is no decision. An interrupted client says how to ask for it later.
    three.child.kill('SIGSTOP');
    const cut = pq('client', '--endpoint', `localhost:${first}`, '--file', 'records.ndjson');
    await cut.says(/0 of 1 have a certified decision/);
    await new Promise((resolve) => setTimeout(resolve, 1000));
    cut.child.kill('SIGINT');
    expect([await cut.code(), cut.output]).toEqual([1, expect.stringMatching(/\nUNKNOWN .* id [0-9a-f]{64}/)]);
    three.child.kill('SIGCONT');
    const [, ...ask] = /\$ (pq decision .*)\n/.exec(cut.output)![1]!.split(' ');
    const decision = pq(...ask, '--wait', '60');
    expect([await decision.code(), decision.output]).toEqual([
      0,
      expect.stringMatching(/^(?:APPROVED|REJECTED|EXPIRED) /),
    ]);
    // Its own address is among its peers. That is nothing to warn of.
    expect(one.output).not.toContain('QZMQ_NO_ANSWER');

    three.child.kill('SIGTERM');
    expect(await three.code()).toBe(0);
    await one.says(/QUORUM_LOST/);
    const waiting = pq('client', '--endpoint', `localhost:${first}`, '--file', 'records.ndjson');
    await waiting.says(/NODE_NO_QUORUM: The node cannot decide now/);
    waiting.child.kill('SIGINT');
    await waiting.code();

    for (const node of [one, two]) {
      node.child.kill('SIGTERM');
      expect(await node.code()).toBe(0);
    }
  });

  it('node refuses a model that is none with 2, and leaves no process behind', async () => {
    const [port] = await freePorts(1);
    writeFileSync(join(folder, 'broken.onnx'), 'rubbish');
    const broken = pq('node', '--node', '1', '--port', String(port), '--model', 'broken.onnx');
    expect([await broken.code(), broken.output]).toEqual([2, expect.stringMatching(/\nerror MODEL_NOT_ONNX: /)]);
    const missing = pq('node', '--node', '1', '--port', String(port), '--model', 'missing.onnx');
    expect([await missing.code(), missing.output]).toEqual([2, expect.stringMatching(/\nerror MODEL_FILE_MISSING: /)]);
  });

  it('demo agrees on one model beside a liar, decides records, verifies a proof, and writes all figures as JSON', async () => {
    const records = [
      'docs.example,0',
      'metamask-wallet-restore.example,1',
      'library.example.org,0',
      'claim-airdrop-uniswap-v3.example,1',
    ];
    writeFileSync(join(folder, 'records.csv'), `origin,label\n${records.join('\n')}\n`);
    const demo = pq('demo', '--file', 'records.csv', '--rate', '10', '--learn-rounds', '20', '--json', 'summary.json');
    expect([await demo.code(), demo.output]).toEqual([0, expect.stringContaining('VERIFIED  payment')]);
    expect(demo.output).toMatch(
      /phishing sites.*1\. The members learn.*PHOTON.*WAVE.*FOCUS.*PRISM.*HORIZON.*█ {2}3 of 3 .*\nNext\n/s,
    );
    const lines = demo.output.split('\n');
    expect(lines.length).toBeLessThan(70);
    expect(lines.filter((line) => line.length > 80)).toEqual([]);
    const [, ...printed] = /\$ (?:npx )?(pq verify .*)\n/.exec(demo.output)![1]!.split(' ');
    const again = pq(...printed);
    const id = /VERIFIED {2}payment (\w+)/.exec(demo.output)![1]!;
    expect([await again.code(), again.output]).toEqual([0, expect.stringContaining(id)]);
    const summary = JSON.parse(readFileSync(join(folder, 'summary.json'), 'utf8'));
    expect(Object.values(summary.decisions as Record<string, number>).reduce((sum, count) => sum + count, 0)).toBe(4);
    expect(summary).toMatchObject({
      validators: 4,
      records: 4,
      undelivered: {},
      labels: { network: { records: 4 }, nodes: [{ validator: 0, records: 4 }, {}, {}, { validator: 3 }] },
      nodes: [{ validator: 0 }, { validator: 1 }, { validator: 2 }, { validator: 3 }],
      certificate: { verified: true, signers: 3 },
      proof: { verified: true, signers: 3 },
      signer: 'wasm',
      lightLoadBySigner: { wasm: summary.lightLoad, openssl: { perSecond: 10, records: 4 } },
    });
    const { alone, together, withLiar, average, hashes } = summary.learning;
    expect(alone).toHaveLength(3);
    for (const auc of [together, withLiar, average]) expect(auc).toBeTypeOf('number');
    expect(hashes).toEqual(Array(4).fill(expect.stringMatching(/^[0-9a-f]{64}$/)));
    expect(new Set(hashes).size).toBe(1);

    const verify = (...args: string[]): Promise<number | null> => pq('verify', ...args).code();
    const certificate = join(folder, '.pq/demo/certificate.bin');
    const genesis = join(folder, '.pq/demo/genesis.json');
    expect(JSON.parse(readFileSync(genesis, 'utf8')).parameters.leadersPerRound).toBe(0);
    expect(await verify(certificate, '--genesis', genesis)).toBe(0);
    const flipped = readFileSync(certificate);
    flipped[flipped.length - 1]! ^= 1;
    writeFileSync(join(folder, 'flipped.bin'), flipped);
    expect(await verify(join(folder, 'flipped.bin'), '--genesis', genesis)).toBe(1);
  });

  it('demo --verbose adds the tables, the last certificate and the comparison of signers', async () => {
    const demo = pq('demo', '--validators', '1', '--count', '4', '--learn-rounds', '0', '--verbose');
    expect([await demo.code(), demo.output]).toEqual([0, expect.stringContaining('VERIFIED  commit')]);
    expect(demo.output).toMatch(/finality +p50 .*p95 .*p99[\s\S]*p50 .* at light load: 4 more, 10\/s/);
    expect(demo.output).toMatch(/Agreement with the labels.*Cost of each node/s);
    expect(demo.output).toMatch(/made by: wasm[\s\S]*\n {2}wasm +p50 .*\n {2}openssl +p50 /);
  });

  it('demo that is interrupted ends its processes', async () => {
    const demo = pq('demo', '--validators', '2', '--count', '500', '--rate', '5', '--keep', '--verbose');
    await demo.says(/nodes are up/);
    const ports = [...demo.output.matchAll(/localhost:(\d+)/g)].map((match) => Number(match[1]));
    expect(ports.length).toBe(2);
    demo.child.kill('SIGINT');
    expect(await demo.code()).toBe(1);
    expect(demo.output).toMatch(/\nInterrupted\. .*nothing is left running/);
    expect(demo.output).not.toContain('error ');
    for (const port of ports) {
      const socket = connect(port, '127.0.0.1');
      await expect(once(socket, 'connect')).rejects.toThrow('ECONNREFUSED');
    }
  });

  it('testnet refuses a bad model before it remembers it, and says when there is nothing to stop', async () => {
    const none = pq('testnet', 'stop');
    expect([await none.code(), none.output]).toEqual([0, expect.stringContaining('no network')]);
    // An interrupted start may leave this folder.
    mkdirSync(join(folder, '.pq', 'testnet'), { recursive: true });
    writeFileSync(join(folder, 'bad.json'), '{"type": "commonjs"}');
    const bad = pq('testnet', 'start', '--model', 'bad.json');
    expect([await bad.code(), bad.output]).toEqual([2, expect.stringMatching(/\nerror MODEL_TYPE: /)]);
    const layout: unknown = JSON.parse(readFileSync(join(folder, '.pq', 'testnet', 'testnet.json'), 'utf8'));
    expect(layout).not.toHaveProperty('flags.models');
  });

  it('testnet starts, says who stands where, crashes, pauses and stops', async () => {
    const run = async (...args: string[]): Promise<string> => {
      const ended = pq('testnet', ...args);
      expect([await ended.code(), ended.output]).toEqual([0, expect.any(String)]);
      return ended.output;
    };
    // The usual port of the first node's API has another program, this one if no other.
    const other = createServer().on('error', () => {});
    other.listen(8101, '127.0.0.1');
    try {
      const started = await run('start', '--validators', '4');
      expect(started).toMatch(/(?:node \d +localhost:\d+ +\d+ +running[^\n]* 3\n){4}/);
      const [, line] = /^ *\$ (curl .+)$/m.exec(started) as unknown as [string, string];
      const answer: { id: string; state: string } = JSON.parse(execFileSync('sh', ['-c', line], { encoding: 'utf8' }));
      expect(answer).toMatchObject({ id: expect.stringMatching(/^[0-9a-f]{64}$/), state: 'FINAL' });
      const asked = pq('decision', answer.id);
      expect([await asked.code(), asked.output]).toEqual([0, expect.stringMatching(/^APPROVED /)]);
      await run('pause', '2');
      await run('kill', '3');
      expect(await run('status')).toMatch(/node 2 .*paused[\s\S]*node 3 .*stopped[\s\S]*\nNO QUORUM: /);
      await run('resume', '2');
      const statuses: { node: number; state: string; api: number }[] = JSON.parse(await run('status', '--json'));
      expect(new Set(statuses.map(({ api }) => api)).size).toBe(4);
      if (other.listening) expect(statuses[0]!.api).not.toBe(8101);
      expect(line).toContain(`localhost:${statuses[0]!.api}/`);
      expect(statuses.map(({ state }) => state)).toEqual(['running', 'running', 'stopped', 'running']);
      expect(await run('start')).toMatch(/node 3 starts/);
      const twice = pq('testnet', 'init');
      expect([await twice.code(), twice.output]).toEqual([2, expect.stringMatching(/^error TESTNET_EXISTS: /)]);
    } finally {
      other.close();
      expect(await run('stop')).toMatch(/4 of 4 nodes ran and are stopped/);
    }
    expect(await run('status')).toMatch(/(?:node \d .*stopped[^\n]*\n){4}/);
  });
});
