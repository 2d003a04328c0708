/** The checks of the small files of a home, and of its audit log. */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { equalBytes, fromHex, toHex } from '../common/bytes.ts';
import { isPqError, PqError } from '../common/errors.ts';
import { parseUserJson } from '../common/json.ts';
import { decodeText } from '../common/text.ts';
import { nodeIdOf } from '../crypto/identity.ts';
import { parseKeystore } from '../crypto/keystore-format.ts';
import { verify } from '../crypto/verify.ts';
import { HOME_LAYOUT, homePaths } from '../disk/home-layout.ts';
import { loadKernels } from '../kernels/load.ts';
import { type Depth, damagedAmong, newestOf, pathsIn } from '../member/stored/damage.ts';
import { isHomeToken } from '../node/access/access.ts';
import { readClients } from '../node/access/clients-file.ts';
import { entryIn } from '../node/audit-log.ts';
import { notedMembers } from '../node/known-network.ts';
import { committeeOf } from '../protocol/committee/committee.ts';
import { chainIdOf, type Genesis } from '../protocol/committee/genesis.ts';
import { decodeEpochChain, verifyEpochLink } from '../protocol/proofs/epoch-chain.ts';
import { parseEndpoint } from '../qzmq/endpoint.ts';
import { readSignedRecord } from '../store/signed-record.ts';
import { readGenesis } from './home.ts';

const FROM_BACKUP = 'Copy it back from a backup of this home.';
const CONTROL = /[^\P{Cc}\t\r\n]/u;

const jsonIn = (bytes: Buffer, path: string): unknown => parseUserJson(decodeText(bytes, path));
const isText = (bytes: Buffer, path: string): boolean => !CONTROL.test(decodeText(bytes, path));

function isYaml(bytes: Buffer, path: string): boolean {
  return (
    bytes.length > 0 && isText(bytes, path) && typeof parse(decodeText(bytes, path), { logLevel: 'error' }) === 'object'
  );
}

/** True if a file that operators edit exists, and has the right form. */
export function isReadable(home: string, file: string): boolean {
  const forms: Readonly<Record<string, typeof jsonIn>> = {
    [HOME_LAYOUT.config]: isYaml,
    [HOME_LAYOUT.entry]: jsonIn,
    [HOME_LAYOUT.clients]: () => readClients(home),
  };
  const path = join(home, file);
  return existsSync(path) && damagedAmong([path], forms[file] ?? isText, '').length === 0;
}

/** Only the password can show whether the encrypted seed is whole. */
export async function checkKeys(home: string): Promise<string[]> {
  const { keystore, entry, consent, nextKeys } = homePaths(home);
  if (!existsSync(keystore)) return [];
  const { pubkey } = parseKeystore(readFileSync(keystore, 'utf8'), keystore);
  const hasSameKeys = (bytes: Buffer): boolean => {
    const { publicKey, ed25519Key, gateKey } = jsonIn(bytes, entry) as Genesis['validators'][number];
    return toHex(nodeIdOf(fromHex(publicKey), fromHex(ed25519Key), fromHex(gateKey))) === pubkey;
  };
  return [
    ...damagedAmong(
      [entry],
      hasSameKeys,
      `It does not have the keys of ${keystore}: copy both back from a backup of this home.`,
    ),
    ...damagedAmong(
      [consent],
      jsonIn,
      'Delete it. If these keys have yet to join, write it again with pq committee consent.',
    ),
    ...(await checkKeys(nextKeys)),
  ];
}

export async function checkSettings(home: string): Promise<string[]> {
  const { config, approvals } = homePaths(home);
  return [
    ...damagedAmong([config], isYaml, `It is empty, or no YAML with settings. ${FROM_BACKUP} Or correct it.`),
    ...damagedAmong([approvals], isText, 'Delete it, and approve open changes again with pq committee approve.'),
  ];
}

export async function checkNetwork(home: string, depth: Depth): Promise<string[]> {
  const paths = homePaths(home);
  const problems = [
    ...damagedAmong(
      [paths.members],
      () => notedMembers(home),
      'A start writes it again. If a member stays missing then, add its address to the setting peers.',
    ),
    ...damagedAmong([paths.givenAddresses], jsonIn, 'Delete it, and add the address of a member to the setting peers.'),
  ];
  if (depth === 'start' || !(existsSync(paths.genesis) || existsSync(paths.record))) return problems;
  const [kernels, genesis] = [loadKernels(), await readGenesis(home)];
  // The record has a check of its own.
  const signed = (await readSignedRecord(paths.record).catch(() => null))?.read();
  if (signed && !equalBytes(signed.chainId, chainIdOf(kernels, genesis))) {
    const message = `${paths.genesis} is not the document that this validator has run with. ${FROM_BACKUP}`;
    throw new PqError('NODE_OTHER_CHAIN', message, { path: paths.genesis });
  }
  for (const path of [paths.epochs, paths.givenEpochs].filter(existsSync)) {
    try {
      let committee = committeeOf(kernels, genesis);
      for (const link of decodeEpochChain(readFileSync(path)))
        committee = await verifyEpochLink(kernels, committee, link, verify);
    } catch (error) {
      if (!isPqError(error)) throw error;
      problems.push(`${path} is damaged. Replace it by a file of pq committee chain.`);
    }
  }
  return problems;
}

export async function checkClients(home: string): Promise<string[]> {
  readClients(home);
  return [];
}

export async function checkAudit(home: string, depth: Depth): Promise<string[]> {
  return damagedAmong(
    newestOf(pathsIn(homePaths(home).audit, /\.jsonl$/), depth),
    (bytes) =>
      bytes
        .toString()
        .split('\n')
        .every((line) => line === '' || entryIn(line)),
    'pq audit shows the entries that are left, and names the bad lines. Replace those by the lines of an older backup, or remove them.',
  );
}

export async function checkLastSigned(home: string, depth: Depth): Promise<string[]> {
  const { record, recoverySigned } = homePaths(home);
  const problems = damagedAmong(
    [recoverySigned],
    (bytes) => /^[0-9a-f]+\n$/.test(bytes.toString()),
    'If this home has signed a recovery plan, write the id of that plan into the file, and sign no other plan.',
  );
  if (depth === 'full' && (await readSignedRecord(record))?.damaged)
    problems.push(
      `Half of ${record} cannot be read. The next block repairs it: never restore an old copy. If there was no crash, check the disk.`,
    );
  return problems;
}

export async function checkProcessFiles(home: string): Promise<string[]> {
  const { token, address, api } = homePaths(home);
  const advice = 'A start of the validator writes a new one.';
  return [
    ...damagedAmong([token], (bytes) => isHomeToken(bytes.toString().trim()), advice),
    ...damagedAmong([address], (bytes) => parseEndpoint(bytes.toString().trim()), advice),
    ...damagedAmong([api], jsonIn, advice),
  ];
}
