/** Records as signed transfers between the accounts of the development network. */

import { randomInt } from 'node:crypto';
import { buildTransfer } from '../app/payments-client.ts';
import { accountId } from '../app/payments-format.ts';
import { UsageError } from '../common/errors.ts';
import { loadKernels } from '../kernels/load.ts';
import type { Committee } from '../protocol/committee/committee.ts';
import type { Genesis } from '../protocol/committee/genesis.ts';
import { DEVNET_ACCOUNTS, devnetAccount } from '../validator/devnet.ts';
import type { PaymentRecord } from './records.ts';

/** Number of accounts that a client uses for records that name none. Two clients rarely use the same ones at the same time. */
const OWN_ACCOUNTS = 16;
/**
 * Nonces follow the clock: there is one for each period of this length. An account accepts nonces in a window of 1024. So a
 * transfer may overtake others of its account by four seconds, whichever client sent them.
 */
const NONCE_SLOT_MS = 4;
const DEFAULT_AMOUNT = 100;
const FEE = 1;
/** A node accepts expiries up to half of the agreed maximum ahead of its clock. This margin allows for clocks that differ. */
const CLOCK_MARGIN_MS = 2000;

/** Throws `RECORD_ACCOUNT` for the first record that names an account that does not exist. */
export function requireAccounts(records: readonly PaymentRecord[]): void {
  for (const { line, from, to } of records) {
    for (const account of [from, to]) {
      if (account === undefined || account < DEVNET_ACCOUNTS) continue;
      const what = `There is no account ${account} (line ${line}): accounts are numbered 0 to ${DEVNET_ACCOUNTS - 1}. Nothing was submitted.`;
      throw new UsageError('RECORD_ACCOUNT', what, { line, account });
    }
  }
}

interface Network {
  readonly genesis: Genesis;
  readonly committee: Committee;
}

export class TransferDesk {
  readonly #network: Network;
  readonly #kernels = loadKernels();
  readonly #signers = new Map<number, ReturnType<typeof devnetAccount>>();
  readonly #nonces = new Map<number, number>();
  readonly #firstAccount = randomInt(DEVNET_ACCOUNTS / OWN_ACCOUNTS) * OWN_ACCOUNTS;
  #drawn = 0;

  /** Throws `CLIENT_APPLICATION` for a network that does not run payments. */
  constructor(network: Network) {
    const { name, state } = network.genesis.application;
    if (name !== 'modules' || !Object.hasOwn(state as object, 'payments')) {
      const message = 'This network has no module for payments, and this command submits payments.';
      throw new UsageError('CLIENT_APPLICATION', message, { name });
    }
    this.#network = network;
  }

  /** The signed, encoded transfer of a record. */
  async build(record: PaymentRecord): Promise<Uint8Array> {
    const from = record.from ?? this.#firstAccount + (this.#drawn++ % OWN_ACCOUNTS);
    const to = record.to ?? (from + 1) % DEVNET_ACCOUNTS;
    const { committee } = this.#network;
    const expiryMs = Date.now() + Math.floor(committee.parameters.maxExpiryMs / 2) - CLOCK_MARGIN_MS;
    const transfer = {
      nonce: this.#nonce(from),
      to: accountId(this.#kernels, this.#signer(to).publicKey),
      amount: record.amount ?? DEFAULT_AMOUNT,
      fee: FEE,
      origin: record.origin,
    };
    return buildTransfer(
      { kernels: this.#kernels, chainId: committee.chainId, expiryMs },
      this.#signer(from),
      transfer,
    );
  }

  #nonce(account: number): number {
    const nonce = Math.max((this.#nonces.get(account) ?? 0) + 1, Math.floor(Date.now() / NONCE_SLOT_MS));
    this.#nonces.set(account, nonce);
    return nonce;
  }

  #signer(account: number): ReturnType<typeof devnetAccount> {
    return this.#signers.getOrInsertComputed(account, () => devnetAccount(account));
  }
}
