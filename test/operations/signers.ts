/** The steps of docs/deploy.md for `pq signer`, with its key in a keystore. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync } from 'node:fs';
import { eventually } from './eventually.ts';
import type { Machine } from './machine.ts';
import { type Signer, THIS_RELEASE } from './model.ts';

export type Transport = 'socket' | 'tls';

/** Makes a signer, and starts it. */
export async function newSigner(machine: Machine, transport: Transport): Promise<Signer> {
  const home = machine.newName('signer');
  const tls = { signer: `${home}-tls`, validator: `${home}-validator-tls` };
  const signer =
    transport === 'tls'
      ? { home, address: `tls:127.0.0.1:${machine.newPort()}`, tls }
      : { home, address: `unix:${home}.sock` };
  if (transport === 'tls') writeCertificates(machine, tls);
  await machine.pq(THIS_RELEASE, `signer init --home ${home}`);
  await startSigner(machine, signer);
  return signer;
}

export async function startSigner(machine: Machine, { home, address, tls }: Signer): Promise<void> {
  const line = `signer start --home ${home} --listen ${address}${tls ? ` --tls ${tls.signer}` : ''}`;
  const process = machine.start(home, THIS_RELEASE, line);
  await eventually(`${home} starts`, async () => assert.match(process.output, /"code":"STARTED"/));
}

/** Gives both sides new keys and certificates. Needs the program openssl. */
export function writeCertificates(machine: Machine, { signer, validator }: NonNullable<Signer['tls']>): void {
  for (const side of [signer, validator]) {
    mkdirSync(machine.path(side), { recursive: true });
    const subject = `-subj /CN=${side} -addext subjectAltName=IP:127.0.0.1`;
    const line = `req -x509 -newkey ed25519 -nodes -days 365 ${subject} -keyout ${side}/tls.key -out ${side}/tls.crt`;
    execFileSync('openssl', line.split(' '), { cwd: machine.folder, stdio: 'pipe' });
  }
  copyFileSync(machine.path(signer, 'tls.crt'), machine.path(validator, 'ca.crt'));
  copyFileSync(machine.path(validator, 'tls.crt'), machine.path(signer, 'ca.crt'));
}
