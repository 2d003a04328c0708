/** The image is built once, and then runs the commands of compose.yaml and of the chart's pods, and the systemd units. */
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { request as plainRequest } from 'node:http';
import { request as secureRequest } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, expect, type TestContext, test } from 'vitest';
import { freePorts } from '../../src/devnet/ports.ts';
import { createGenesis } from '../../src/home/new-genesis.ts';
import { addClient, clientsFile, removeClient } from '../../src/node/access/clients-file.ts';
import { authority } from '../api/certificates.ts';
import { readGuide } from '../docs/guides.ts';
import { stepsOf, wholePatternOf } from '../docs/transcript.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { bootable } from './booted.ts';
import { startCluster } from './cluster.ts';
import { buildImage, type Image } from './image.ts';
import { podsOf } from './pods.ts';
import { POLL, ROOT, run } from './processes.ts';
import { installed } from './programs.ts';

const PATIENCE = { timeout: 900_000 };
const PACKAGE = '/usr/local/lib/node_modules/photon-quasar';
const MAX_APPLICATION_BYTES = 371e6 / 2;
const LOAN = { kind: 'loan', data: { amount: 5000, applicant: { risk: 0.1 }, secured: true } };

const folder = mkdtempSync(join(tmpdir(), 'pq-image-'));
let built: Promise<Image> | undefined;
afterAll(async () => {
  await built?.then((image) => image.remove()).catch(() => undefined);
  rmSync(folder, { recursive: true, force: true });
});

function imageFor(context: TestContext): Promise<Image> {
  installed(context, 'buildah');
  if (process.getuid() !== 0) context.skip('The tests of the image need root, for chroot.');
  built ??= buildImage(context, folder);
  return built;
}

async function propose(origin: string, token: string, record = LOAN, tls = {}) {
  const headers = { authorization: `Bearer ${token.trim()}`, 'content-type': 'application/json' };
  const request = origin.startsWith('https') ? secureRequest : plainRequest;
  const call = request(`${origin}/pq.v1.Decisions/Propose`, { method: 'POST', headers, agent: false, ...tls });
  const [response] = await once(call.end(JSON.stringify({ record, wait: '30s' })), 'response');
  return JSON.parse(await text(response));
}

test(
  'the image is small, has only the native ONNX Runtime of its platform, and does not run as root',
  PATIENCE,
  async (context) => {
    const image = await imageFor(context);
    expect(image.config).toMatchObject({ User: '1000:1000', Entrypoint: ['pq'] });
    const shell = (script: string) => image.run({ command: ['sh', '-ec', script] });
    expect(await shell(`test -w .; test ! -w ${PACKAGE}; id -u`)).toBe('1000\n');
    expect(await shell(`pq version; find ${PACKAGE}/build/cache -type f`)).toContain('build/cache/');
    const bytes = Number.parseInt(await shell(`du -s --block-size=1 ${PACKAGE}`), 10);
    console.log(`The application takes ${Math.round(bytes / 1e6)} MB of the image.`);
    expect(bytes).toBeLessThan(MAX_APPLICATION_BYTES);
    expect(await shell(`find ${PACKAGE} -type f -size +2M -path '*onnxruntime*'`)).toMatch(
      new RegExp(`^\\S+/linux/${process.arch}/libonnxruntime\\S+\n$`),
    );
  },
);

test(
  'the setup of compose.yaml makes a home in each volume, and a validator there passes the health check',
  PATIENCE,
  async (context) => {
    const compose = installed(context, 'docker-compose', 'kubernetes');
    const image = await imageFor(context);
    const { services, volumes } = JSON.parse(await run(compose, ['config', '--format=json']));
    const folders = Object.fromEntries(Object.keys(volumes).map((name) => [name, temporaryDirectory()]));
    const [api, metrics, ...peers] = await freePorts(6);
    const local = (word: string) =>
      word
        .replaceAll('$$', '$')
        .replace(/\b([a-z]+):500(\d)\b/g, (_, name, i) => `${name}:${peers[i - 1]}`)
        .replace('--address $at', '--address 127.0.0.1:$' + '{at#*:}')
        .replace('0.0.0.0:8101', `127.0.0.1:${api}`);
    const containerOf = ({ entrypoint, command, environment, user, volumes }) => ({
      command: [...(entrypoint ?? image.config.Entrypoint), ...command].map(local),
      env: { ...environment, PQ_METRICS_LISTEN: `${metrics}`, PQ_LISTEN: `127.0.0.1:${peers[0]}` },
      mounts: volumes.map(({ source, target }) => `${folders[source] ?? source}:${target}`),
      user,
    });
    await image.run(containerOf(services.setup));
    const check = () => image.run({ ...containerOf(services.alice), command: image.config.Healthcheck.Test.slice(1) });
    await expect(check()).rejects.toThrow('ECONNREFUSED');
    const alice = await image.start(containerOf(services.alice));
    await expect.poll(() => alice.output, POLL).toContain('"STARTED"');
    await check();
    for (const name of Object.keys(volumes)) {
      expect(services[name].volumes.filter(({ type }) => type === 'volume')).toMatchObject([{ source: name }]);
    }
  },
);

test(
  'one command installs a trial network, and the commands of its four pods decide a record',
  PATIENCE,
  async (context) => {
    const image = await imageFor(context);
    const cluster = await startCluster(context);
    await cluster.helm('install', 'trial', 'deploy/chart', '--set', 'trial=true,image=photon-quasar');
    const { pods, sync } = await podsOf(cluster, image, 4);
    const starting = Promise.all(pods.map((pod) => pod.start()));
    const hasGenesis = () => sync().then(() => existsSync(join(pods[0].volume('genesis'), 'genesis.json')));
    await Promise.all([starting, expect.poll(hasGenesis, { ...POLL, interval: 1000 }).toBe(true)]);
    for (const pod of pods) await expect.poll(() => pod.probe('readinessProbe'), POLL).toBe(200);

    const [alice] = pods;
    const origin = `http://${alice.address('api')}`;
    expect(await alice.probe('livenessProbe')).toBe(200);
    const status = stepsOf(readGuide('deploy.md')).find(({ command }) => command.includes('pq status'));
    const [, statusCommand] = status.command.split('kubectl exec trial-alice-0 -- ');
    await expect.poll(() => alice.exec(...statusCommand.split(' ')), POLL).toMatch(wholePatternOf(status.shown));
    expect(await alice.exec('id', '-u')).toBe('1000\n');
    expect(await propose(origin, 'no-token')).toMatchObject({ code: 'unauthenticated' });
    const token = await alice.exec(...'pq clients add shop --role propose,read --home /homes/validator'.split(' '));
    expect(await propose(origin, token)).toMatchObject({ state: 'FINAL', accepted: true });
    for (const path of ['/', '/openapi.json']) {
      const page = await fetch(origin + path, {
        headers: { authorization: `Bearer ${token.trim()}`, accept: 'text/html' },
      });
      expect(page.status, path).toBe(200);
    }
  },
);

test(
  'a pod with a signer, an ONNX model, TLS and clients from Secrets decides records, also after a restart',
  PATIENCE,
  async (context) => {
    const image = await imageFor(context);
    const cluster = await startCluster(context);
    const secret = (name: string, stringData: object) => cluster.create('Secret', { name }, { stringData });
    const { ca, issue } = authority(context);
    const { cert, key } = issue('node');
    const clients = temporaryDirectory();
    const token = addClient(clients, 'shop', ['propose', 'read']);
    await secret('password', { password: 'for the validator\n' });
    await secret('signer', { password: 'for the signer' });
    await secret('tls', { 'tls.crt': readFileSync(cert, 'utf8'), 'tls.key': readFileSync(key, 'utf8') });
    await secret('clients', { 'clients.json': readFileSync(clientsFile(clients), 'utf8') });
    const values = {
      image: 'photon-quasar',
      passwordSecret: 'password',
      clientsSecret: 'clients',
      tls: { secret: 'tls' },
      signer: { enabled: true, secret: 'signer' },
      modelsVolume: { configMap: { name: 'models' } },
      settings: { models: ['/models/loan.json', `${PACKAGE}/examples/fraud.onnx`], retain: 1_000_000 },
    };
    await cluster.kubectl('create configmap models --from-file=examples/loan.json');
    await cluster.helm('install', 'alice', 'deploy/chart', '--set-json', JSON.stringify(values));
    const {
      pods: [pod],
      sync,
    } = await podsOf(cluster, image, 1);

    const starting = pod.start();
    const printed = () => JSON.parse(pod.containers.prepare.output);
    await Promise.race([starting, expect.poll(printed, POLL).toMatchObject({ name: 'alice' })]);
    const entry = printed();
    const genesis = JSON.stringify(createGenesis({ consensus: 3, chainName: 'one', validators: [entry] }));
    await cluster.create('ConfigMap', { name: 'genesis' }, { data: { 'genesis.json': genesis } });
    await sync();
    await starting;
    await expect.poll(() => pod.probe('readinessProbe'), POLL).toBe(200);
    const origin = `https://${pod.address('api')}`;
    const tls = { ca: readFileSync(ca), servername: 'localhost' };
    expect(await propose(origin, token, LOAN, tls)).toMatchObject({ state: 'FINAL', accepted: true });
    const { publicKey } = JSON.parse(readFileSync(join(pod.volume('signer-home'), 'home/signer.json'), 'utf8'));
    expect(entry.publicKey).toBe(publicKey);
    await pod.exec('sh', '-ec', 'test ! -e /signer; test ! -e /secrets/signer');

    await pod.kill();
    rmSync(join(pod.volume('genesis'), 'genesis.json'));
    await pod.start();
    expect(printed()).toEqual(entry);
    expect(existsSync(join(pod.volume('home'), 'validator/data/never-signed'))).toBe(false);
    await expect.poll(() => pod.probe('readinessProbe'), POLL).toBe(200);
    const order = { kind: 'order', data: { amount: 20, country: 'DE' } };
    expect(await propose(origin, token, order, tls)).toMatchObject({ state: 'FINAL', accepted: true });

    removeClient(clients, 'shop');
    await cluster.kubectl('delete secret clients');
    await secret('clients', { 'clients.json': readFileSync(clientsFile(clients), 'utf8') });
    await sync();
    expect(await propose(origin, token, LOAN, tls)).toMatchObject({ code: 'unauthenticated' });
  },
);

test(
  'both units run under systemd with their sandbox, and outlast a reload, a restart and a kill',
  PATIENCE,
  async (context) => {
    installed(context, 'curl');
    const boot = await bootable(context);
    const image = await imageFor(context);
    const mounts = [`${await image.mount()}/usr/local:/usr/local`, `${join(ROOT, 'deploy/systemd')}:/deploy`];
    const output = await boot(join(ROOT, 'test/deploy/units.sh'), mounts);
    const sandbox = 'CapEff: 0000000000000000 NoNewPrivs: 1 Seccomp: 2 ro';
    expect(output.match(/^(?:YES|SANDBOX|RESULTS) .*/gm), output).toEqual([
      'YES after-the-start',
      `SANDBOX pq ${sandbox}`,
      `SANDBOX pq-signer ${sandbox}`,
      'YES after-a-reload',
      'YES after-a-restart-of-the-signer',
      'YES after-a-kill',
      'RESULTS success success',
    ]);
  },
);
