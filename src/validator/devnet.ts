/**
 * The well-known development network. INSECURE: every key is derived from constants in this file, so anybody can sign as any of its
 * validators and accounts. It listens only on the loopback interface of one machine.
 */
import type { SharedModelSpec } from '../app/learning/model-spec.ts';
import { equalBytes, toHex, utf8 } from '../common/bytes.ts';
import { PqError } from '../common/errors.ts';
import { sha3_256 } from '../crypto/bytes.ts';
import { type Identity, identityFromSeed } from '../crypto/identity.ts';
import { type MlDsaKeyPair, mlDsa } from '../crypto/mldsa.ts';
import { createGenesis, DEFAULT_RECORDS, entryOf, withConsensus } from '../home/new-genesis.ts';
import type { Genesis } from '../protocol/committee/genesis.ts';
import { MAX_LEADERS_PER_ROUND } from '../protocol/constants.ts';

export const MAX_DEVNET_VALIDATORS = 16;
/** The smallest network that tolerates a faulty validator. */
export const DEFAULT_DEVNET_VALIDATORS = 4;
export const DEVNET_ACCOUNTS = 64;
/** Balance of every devnet account at genesis. */
const DEVNET_BALANCE = 1_000_000_000_000;
/** 2026-01-01T00:00:00Z. A constant, so that every machine has the same chain id. */
const GENESIS_TIME_MS = 1_767_225_600_000;
/** The shared model of a development network. It learns which web origins ask for things that should be rejected. */
export const ORIGINS: SharedModelSpec = {
  name: 'origins',
  kind: '*',
  features: { type: 'ngrams', field: 'origin', size: 2048, lengths: [2, 5] },
  intervalMs: 100,
  ratePerMille: 30_000,
  rejectPercent: 50,
};
const LOOPBACK = /^(?:localhost|127(?:\.\d{1,3}){3}|::1|\[::1\])$/;

/** Master seed of validator `index`, 0 … 15. Throws `DEVNET_SIZE`. */
export function devnetSeed(index: number): Uint8Array {
  requireBetween(index, 0, MAX_DEVNET_VALIDATORS - 1, 'validator');
  return seedOf('validator', index);
}

/** True if everybody can derive this master seed. */
export function isDevnetSeed(seed: Uint8Array): boolean {
  return Array.from({ length: MAX_DEVNET_VALIDATORS }, (_, index) => devnetSeed(index)).some((known) =>
    equalBytes(known, seed),
  );
}

/** True if the first validator of a network has a key that everybody can derive. */
export function isDevnet({ validators }: Genesis): boolean {
  return validators[0]!.publicKey === member(0).publicKey;
}

/** Keys of validator `index`, 0 … 15: the same in networks of every size. Throws `DEVNET_SIZE`. */
export function devnetIdentity(index: number): Identity {
  return identityFromSeed(devnetSeed(index));
}

/** Signing key of client account `index`, 0 … 63. Throws `DEVNET_SIZE`. */
export function devnetAccount(index: number): MlDsaKeyPair {
  requireBetween(index, 0, DEVNET_ACCOUNTS - 1, 'account');
  return mlDsa.keyPair(seedOf('account', index));
}

/**
 * Genesis of the devnet of `validators` members, 1 … 16, of equal stake: payments between {@link DEVNET_ACCOUNTS} accounts, records, and
 * the models that the members train together. Throws `DEVNET_SIZE`.
 */
export function devnetGenesis(validators: number, models: readonly SharedModelSpec[] = [ORIGINS]): Genesis {
  requireBetween(validators, 1, MAX_DEVNET_VALIDATORS, 'validators');
  return createGenesis({
    chainName: `photon-quasar-devnet-${validators}`,
    timeMs: GENESIS_TIME_MS,
    validators: Array.from({ length: validators }, (_, index) => member(index)),
    application: {
      name: 'modules',
      state: {
        payments: accounts(),
        records: DEFAULT_RECORDS,
        learning: { models },
      },
    },
  });
}

/** The same network with another voting window, in milliseconds. It has another chain id, so its clients need the document. */
export function withOpenMs(genesis: Genesis, openMs = genesis.parameters.openMs): Genesis {
  return { ...genesis, parameters: { ...genesis.parameters, openMs } };
}

/** The same network, keeping records for another time, in days. It has another chain id, so its clients need the document. */
export function withKeptDays(genesis: Genesis, days: number | undefined): Genesis {
  if (days === undefined) return genesis;
  const state = { ...(genesis.application.state as object), records: { keepBodiesMs: days * 86_400_000 } };
  return { ...genesis, application: { ...genesis.application, state } };
}

/** The devnets of all sizes, under both sets of consensus rules. */
export function allDevnets(): Genesis[] {
  const all = Array.from({ length: MAX_DEVNET_VALIDATORS }, (_, i) => devnetGenesis(i + 1));
  return [...all, ...all.slice(0, MAX_LEADERS_PER_ROUND).map((genesis) => withConsensus(genesis, 3))];
}

/** Cached for networks of all sizes, because making the keys takes a tenth of a second. */
const members = new Map<number, Genesis['validators'][number]>();
let payments: readonly { readonly publicKey: string; readonly balance: number }[] | undefined;

function member(index: number): Genesis['validators'][number] {
  const known = members.get(index);
  if (known !== undefined) return known;
  const made = entryOf(devnetIdentity(index), { name: `node-${index + 1}` });
  members.set(index, made);
  return made;
}

function accounts(): NonNullable<typeof payments> {
  payments ??= Array.from({ length: DEVNET_ACCOUNTS }, (_, index) => ({
    publicKey: toHex(devnetAccount(index).publicKey),
    balance: DEVNET_BALANCE,
  }));
  return payments;
}

/** Throws `DEVNET_LOOPBACK` for an address that other machines could reach. */
export function requireLoopback(host: string): void {
  if (LOOPBACK.test(host)) return;
  const message = `The devnet's keys are known to everybody: it listens and dials on the loopback only, not on ${host}. Use 127.0.0.1.`;
  throw new PqError('DEVNET_LOOPBACK', message, { host });
}

function seedOf(what: string, index: number): Uint8Array {
  return sha3_256(utf8(`photon-quasar/devnet/1/${what}/${index}`));
}

function requireBetween(value: number, low: number, high: number, what: string): void {
  if (Number.isInteger(value) && value >= low && value <= high) return;
  throw new PqError('DEVNET_SIZE', `A devnet has ${what} ${low} to ${high}; there is no ${value}.`, {
    value,
    low,
    high,
  });
}
