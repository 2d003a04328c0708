import { X509Certificate } from 'node:crypto';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { PqError } from '../../src/common/errors.ts';
import { watchExpiry } from '../../src/crypto/tls-files.ts';
import { freePorts } from '../../src/devnet/ports.ts';
import { initSigner, openSigner } from '../../src/signer/home.ts';
import { callerName } from '../../src/signer/link-tls.ts';
import { remoteSigner } from '../../src/signer/remote-signer.ts';
import { serve } from '../../src/signer/server.ts';
import { authority } from '../api/certificates.ts';
import { run, start } from '../deploy/token.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { PLUGIN } from './serving.ts';

const DAY_MS = 86_400_000;
const certificateIn = (file: string) => new X509Certificate(readFileSync(file));
const endOf = (file: string) => certificateIn(file).validToDate.getTime();

/** Puts the files of one side into a folder. */
function install(issuer: ReturnType<typeof authority>, name: string, days = 100, folder = temporaryDirectory()) {
  const { cert, key } = issuer.issue(name, { names: `DNS:${name},IP:127.0.0.1`, days });
  for (const [from, to] of [
    [cert, 'tls.crt'],
    [key, 'tls.key'],
    [issuer.ca, 'ca.crt'],
  ])
    cpSync(from, join(folder, to));
  return folder;
}

async function signerWith(tls: string, callers?: string[]) {
  const home = temporaryDirectory();
  const publicKey = await initSigner(home, PLUGIN, true);
  const { guard, close } = await openSigner(home, async () => PLUGIN);
  const listen = `tls:127.0.0.1:${(await freePorts(1))[0]}` as const;
  const failures: PqError[] = [];
  const stop = await serve(guard, { listen, tls, callers, onFailure: (error) => failures.push(error) });
  onTestFinished(() => stop().then(close));
  const call = (folder: string) => {
    const signer = remoteSigner(listen, folder, publicKey, (error) => failures.push(error));
    onTestFinished(signer.close);
    return signer;
  };
  return { listen, call, failures, codes: () => failures.map(({ code }) => code) };
}

test('both sides of the link use renewed certificates and a new authority without a restart', async (context) => {
  const [old, next] = [authority(context, 200), authority(context, 300)];
  const [atSigner, atAlice] = [install(old, 'signer', 5), install(old, 'alice', 6)];
  const { call, codes } = await signerWith(atSigner, ['alice']);
  const [alice, retired] = [call(atAlice), call(install(old, 'alice'))];
  const expectEnds = () =>
    expect(alice.expiries().map(({ use, atMs }) => [use, atMs])).toEqual([
      ['signer-link', endOf(join(atAlice, 'tls.crt'))],
      ['signer-link-ca', endOf(join(atAlice, 'ca.crt'))],
      ['signer', endOf(join(atSigner, 'tls.crt'))],
    ]);
  await Promise.all([alice.check(), retired.check()]);
  expectEnds();
  expect(codes()).toEqual(['TLS_EXPIRY']);

  // The steps of the manual. The link works after each of them.
  for (const step of ['append', 'replace', 'remove']) {
    for (const [name, folder] of [
      ['signer', atSigner],
      ['alice', atAlice],
    ] as const) {
      if (step === 'replace') install(next, name, 100, folder);
      const trusted = step === 'remove' ? [next] : [old, next];
      writeFileSync(join(folder, 'ca.crt'), trusted.map(({ ca }) => readFileSync(ca, 'utf8')).join(''));
      await alice.check();
    }
  }
  expectEnds();
  await expect(retired.check()).rejects.toMatchObject({
    code: 'SIGNER_UNREACHABLE',
    message: expect.not.stringContaining('use-system-ca'),
  });
});

test('a caller loses its open connection when the signer no longer trusts it', async (context) => {
  const issuer = authority(context, 100);
  const atSigner = install(issuer, 'signer');
  const alice = (await signerWith(atSigner, ['alice'])).call(install(issuer, 'alice'));
  await alice.check();
  cpSync(authority(context).ca, join(atSigner, 'ca.crt'));
  await expect(alice.check()).rejects.toMatchObject({ code: 'SIGNER_UNREACHABLE' });
});

test('half a renewal leaves the earlier files in use, with one warning of each side', async (context) => {
  const issuer = authority(context, 100);
  const folders = [install(issuer, 'signer'), install(issuer, 'alice')] as const;
  const { call, codes } = await signerWith(folders[0], ['alice']);
  const alice = call(folders[1]);
  cpSync(issuer.issue('other').key, join(folders[0], 'tls.key'));
  writeFileSync(join(folders[1], 'ca.crt'), '');
  await alice.check();
  await alice.check();
  expect(codes()).toEqual(['SIGNER_TLS', 'SIGNER_TLS']);
});

test("only the named certificates of a company's authority get signatures", async (context) => {
  const issuer = authority(context, 100);
  const [atSigner, alice, bob, carol, all] = [
    'signer',
    'alice.example',
    'bob.example',
    'carol.example',
    '*.example',
  ].map((name) => install(issuer, name));
  const named = await signerWith(atSigner!, ['alice.example', certificateIn(join(bob!, 'tls.crt')).fingerprint256]);
  for (const folder of [alice, bob]) await named.call(folder!).check();
  for (const folder of [carol, all])
    await expect(named.call(folder!).check()).rejects.toMatchObject({ code: 'SIGNER_UNREACHABLE' });
  expect(named.codes().filter((code) => code !== 'SIGNER_TLS')).toEqual(['SIGNER_CALLER', 'SIGNER_CALLER']);
  for (const name of ['', '.example', '*.example']) expect(() => callerName(name)).toThrow(/one whole name/);

  const unnamed = await signerWith(atSigner!);
  await expect(unnamed.call(carol!).check()).rejects.toMatchObject({ code: 'SIGNER_UNREACHABLE' });
  expect(unnamed.codes()).toContain('SIGNER_CALLER');
});

test('the log warns of a certificate daily, from three weeks before its end', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const expiry = { use: 'api', place: 'api.crt', atMs: Date.now() + 22 * DAY_MS } as const;
  const log = vi.fn();
  const stop = watchExpiry(() => [expiry], log);
  vi.advanceTimersByTime(0.9 * DAY_MS);
  expect(log).not.toHaveBeenCalled();
  vi.advanceTimersByTime(2 * DAY_MS);
  expect(log.mock.calls).toMatchObject([[{ code: 'TLS_EXPIRY' }], [{ code: 'TLS_EXPIRY' }]]);
  stop();
});

test('the log, the metric and pq doctor name certificates that end soon, until they are renewed', async (context) => {
  const [issuer, folder] = [authority(context, 200), temporaryDirectory()];
  const [atSigner, atAlice, atApi] = ['signer', 'alice', 'api'].map((name) => install(issuer, name, 5));
  const { listen } = await signerWith(atSigner!, ['alice']);
  const [port, api, metrics] = await freePorts(3);
  vi.stubEnv('PQ_PASSWORD', 'correct horse');
  vi.stubEnv('PQ_OPEN_API', 'true');
  onTestFinished(() => void vi.unstubAllEnvs());
  await run(
    folder,
    `pq init --home alice --name alice --address 127.0.0.1:${port} --signer ${listen} --signer-tls ${atAlice}`,
  );
  await run(folder, 'pq genesis create alice/validator.json --chain loans');
  writeFileSync(join(folder, 'loan.json'), JSON.stringify({ kind: 'loan', input: ['amount'], weights: [1], bias: 0 }));
  const settings = `--home alice --models loan.json --listen 127.0.0.1:${port} --api ${api} --api-cert ${atApi}/tls.crt --api-key ${atApi}/tls.key`;
  const alice = start(folder, `pq start ${settings} --genesis genesis.json --metrics-listen ${metrics}`);
  await alice.says(/"code":"STARTED"/);
  expect(alice.output.match(/"code":"TLS_EXPIRY"/g)!.length).toBeGreaterThanOrEqual(2);

  const byMetric = async () => {
    const text = await (await fetch(`http://127.0.0.1:${metrics}/metrics`)).text();
    const series = [...text.matchAll(/^pq_tls_expiry_timestamp_seconds\{certificate="(.+)"\} (.+)$/gm)];
    expect(series).toHaveLength(4);
    return series
      .filter(([, , seconds]) => Number(seconds) * 1000 < Date.now() + 21 * DAY_MS)
      .map(([, use]) => use)
      .sort();
  };
  const byDoctor = async () => {
    const { code, output } = await run(folder, `pq doctor ${settings}`);
    expect(code, output).toBe(0);
    return [...output.matchAll(/^warn +certificate ([\w-]+)/gm)].map(([, use]) => use).sort();
  };
  const soon = ['api', 'signer', 'signer-link'];
  expect([await byMetric(), await byDoctor()]).toEqual([soon, soon]);
  for (const [name, place] of Object.entries({ signer: atSigner, alice: atAlice, api: atApi }))
    install(issuer, name, 100, place);
  await expect.poll(byMetric, { timeout: 60_000 }).toEqual([]);
  expect(await byDoctor()).toEqual([]);
});
