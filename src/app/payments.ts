import { BoundedMap } from '../common/bounded-map.ts';
import { fromHex, toHex, utf8 } from '../common/bytes.ts';
import { PqError } from '../common/errors.ts';
import { kernelCheck, verify, verifySync } from '../crypto/verify.ts';
import type { Kernels } from '../kernels/kernels.ts';
import { digestKey } from '../protocol/blocks/block.ts';
import { keysOfEach } from '../protocol/conflict-keys.ts';
import { PUBLIC_KEY_BYTES } from '../protocol/constants.ts';
import type { IdentifiedProposal, Proposal, ProposalKeys } from '../protocol/types.ts';
import {
  type Application,
  type ApplicationInfo,
  type ApplicationParts,
  type BlockToFinalize,
  type CheckResult,
  type FinalizedBlock,
  type ProposalDescription,
  RECEIPT,
  type ReceiptCode,
  TEST_SEED,
} from './application.ts';
import { Ledger } from './ledger.ts';
import {
  conflictKey,
  type Payment,
  REGISTER_CONTEXT,
  REGISTER_KIND,
  readPayment,
  signingDigest,
  TRANSFER_CONTEXT,
  TRANSFER_KIND,
} from './payments-format.ts';
import { Progress } from './progress.ts';
import type { StateSnapshot } from './state-view.ts';
import { VerifiedCache } from './verified-cache.ts';

const ACCEPTED: CheckResult = { ok: true };
const CONTEXTS = { [REGISTER_KIND]: utf8(REGISTER_CONTEXT), [TRANSFER_KIND]: utf8(TRANSFER_CONTEXT) } as const;
/** Number of accounts whose expanded key is kept, which takes 10 MB at most. Checks with other keys are still faster than with OpenSSL. */
const MAX_EXPANDED_KEYS = 256;
/** Keys of accounts that are being registered. They take 8 MB at most. */
const MAX_NEW_KEYS = 4096;

/** One account of genesis. */
export interface GenesisAccount {
  /** ML-DSA-65, hex of 1952 bytes. */
  readonly publicKey: string;
  /** Safe integer ≥ 0. The sum over all accounts must be one too. */
  readonly balance: number;
}

/**
 * Accounts with one ML-DSA-65 key each, and transfers between them. Genesis state: an array of {@link GenesisAccount}.
 */
export class Payments implements Application {
  readonly name = 'payments';
  readonly #parts: ApplicationParts;
  readonly #kernels: Kernels;
  readonly #chainId: Uint8Array;
  readonly #verified: VerifiedCache;
  readonly #kernelCheck: ReturnType<typeof kernelCheck>;
  /** The keys of accounts whose registration was checked lately, by account. Its id is the hash of its key, so nobody can put another key here. */
  readonly #newKeys = new BoundedMap<string, Uint8Array>(MAX_NEW_KEYS);
  #ledger: Ledger;
  #progress: Progress;

  constructor(parts: ApplicationParts) {
    const { kernels, chainId, seed = TEST_SEED } = parts;
    this.#parts = parts;
    this.#kernels = kernels;
    this.#verified = new VerifiedCache(seed);
    this.#chainId = chainId;
    this.#kernelCheck = kernelCheck(kernels, MAX_EXPANDED_KEYS);
    this.#ledger = new Ledger(parts);
    this.#progress = new Progress(this.#ledger.root());
  }

  get checksAtOnce(): boolean {
    return this.#kernelCheck !== undefined;
  }

  info(): ApplicationInfo {
    return this.#progress.last;
  }

  initChain(appState: unknown): Uint8Array {
    if (this.#ledger.size > 1 || this.#progress.last.lastIndex > 0) {
      throw new PqError('APP_INITIALISED', 'This application has a state already: start with a fresh one');
    }
    const ledger = new Ledger(this.#parts);
    let supply = 0;
    for (const [i, { publicKey, balance }] of parseGenesis(appState).entries()) {
      supply += balance;
      if (!Number.isSafeInteger(supply)) refuseState(`[${i}].balance`, 'balances whose sum is below 2^53');
      if (ledger.register(fromHex(publicKey), balance) !== RECEIPT.OK)
        refuseState(`[${i}].publicKey`, 'a key of its own');
    }
    this.#ledger = ledger;
    this.#progress = new Progress(ledger.root());
    return this.#progress.last.stateRoot;
  }

  readonly keys = (proposal: Proposal): ProposalKeys => {
    const payment = readPayment(this.#kernels, proposal);
    return payment ? { wellFormed: true, keys: [conflictKey(this.#kernels, payment)] } : { wellFormed: false };
  };
  readonly keysOf = keysOfEach(this.keys);

  checkTx(identified: IdentifiedProposal): CheckResult | Promise<CheckResult> {
    if (this.#verified.has(identified.id)) return ACCEPTED;
    const payment = readPayment(this.#kernels, identified.proposal);
    if (!payment) {
      return { ok: false, code: 'MALFORMED', message: 'This is neither a registration nor a transfer: build it again' };
    }
    if (payment.kind === REGISTER_KIND) this.#expect(payment.account, payment.publicKey);
    const key = this.#keyOf(payment) ?? this.#newKeys.get(digestKey(payment.account));
    // Without a signature, anybody could claim the nonces of an account before it is registered.
    if (!key)
      return { ok: false, code: 'UNKNOWN_ACCOUNT', message: 'The account is not registered: register it first' };
    const signed = this.#signed(identified.proposal);
    if (this.#kernelCheck !== undefined) return this.#judged(identified, this.#kernelCheck(key, ...signed));
    return verify(key, ...signed).then((valid) => this.#judged(identified, valid));
  }

  /** An account may pay as soon as its registration is proposed. */
  #expect(account: Uint8Array, publicKey: Uint8Array): void {
    // Copied, because the key is a view of a whole block.
    this.#newKeys.set(digestKey(account), publicKey.slice());
  }

  #judged({ id }: IdentifiedProposal, valid: boolean): CheckResult {
    if (valid) {
      this.#verified.add(id);
      return ACCEPTED;
    }
    return { ok: false, code: 'BAD_SIGNATURE', message: 'The account did not sign this on this chain: sign it again' };
  }

  finalizeBlock({ index, timestampMs, approved }: BlockToFinalize): FinalizedBlock {
    this.#progress.begin(index);
    const receipts = Array.from(approved, (each) => this.#execute(each, timestampMs));
    const stateRoot = this.#ledger.root();
    this.#progress.executed(index, stateRoot);
    return { receipts, stateRoot };
  }

  describe(proposal: Proposal): ProposalDescription {
    const payment = readPayment(this.#kernels, proposal);
    if (!payment || payment.kind === REGISTER_KIND) return { kind: 'other', body: proposal.body };
    const read = () => {
      const { to, amount, fee, origin, nonce } = payment.transfer;
      return { from: toHex(payment.account), to: toHex(to), amount, fee, origin, nonce };
    };
    return { kind: 'transaction', read };
  }

  /** The accounts, read-only. */
  ledger(): Pick<Ledger, 'account' | 'accounts' | 'size'> {
    return this.#ledger;
  }

  snapshot(): StateSnapshot {
    return this.#ledger.snapshot((accounts, state) => this.#progress.head(this.name, this.#chainId, accounts, state));
  }

  restore(snapshot: Iterable<Uint8Array>, expected?: ApplicationInfo): void {
    const pieces = snapshot[Symbol.iterator]();
    const head = Progress.open(this.name, this.#chainId, pieces);
    const ledger = Ledger.restore(this.#parts, head, pieces);
    const progress = new Progress(ledger.root(), head.index);
    progress.require(expected);
    this.#ledger = ledger;
    this.#progress = progress;
  }

  #execute(identified: IdentifiedProposal, timeMs: number): ReceiptCode {
    const payment = readPayment(this.#kernels, identified.proposal);
    if (!payment) return RECEIPT.MALFORMED;
    // The signature is checked again here, because the account may have been registered after the vote.
    if (payment.kind === TRANSFER_KIND) {
      const isSigned = (key: Uint8Array): boolean => this.#hasSigned(key, identified);
      return this.#ledger.transfer(payment.account, payment.transfer, timeMs, isSigned);
    }
    if (this.#ledger.account(payment.account)) return RECEIPT.ALREADY_REGISTERED;
    return this.#hasSigned(payment.publicKey, identified)
      ? this.#ledger.register(payment.publicKey)
      : RECEIPT.BAD_SIGNATURE;
  }

  /** True if the account that a payment names has signed it. False for accounts that are not registered. */
  isSigned(identified: IdentifiedProposal): boolean {
    const payment = readPayment(this.#kernels, identified.proposal);
    const key = payment && this.#keyOf(payment);
    return key !== undefined && this.#hasSigned(key, identified);
  }

  /** `key`: that of the account that the proposal names. */
  #hasSigned(key: Uint8Array, { id, proposal }: IdentifiedProposal): boolean {
    return this.#verified.has(id) || (this.#kernelCheck ?? verifySync)(key, ...this.#signed(proposal));
  }

  /** The key that must have signed the payment; `undefined` when the account is unknown. */
  #keyOf(payment: Payment): Uint8Array | undefined {
    if (payment.kind === REGISTER_KIND) return payment.publicKey;
    const key = this.#ledger.account(payment.account)?.publicKey;
    return key && key.length > 0 ? key : undefined;
  }

  /** Message, context and signature, as the verifiers take them. */
  #signed(proposal: Proposal): [message: Uint8Array, context: Uint8Array, signature: Uint8Array] {
    const context = CONTEXTS[proposal.kind === REGISTER_KIND ? REGISTER_KIND : TRANSFER_KIND];
    return [signingDigest(this.#kernels, this.#chainId, proposal), context, proposal.signature];
  }
}

function parseGenesis(appState: unknown): readonly GenesisAccount[] {
  if (!Array.isArray(appState)) return refuseState('', 'an array of accounts');
  for (const [i, entry] of (appState as unknown[]).entries()) {
    if (typeof entry !== 'object' || entry === null) refuseState(`[${i}]`, 'an object');
    const { publicKey, balance, ...rest } = entry as Partial<GenesisAccount>;
    const isKey =
      typeof publicKey === 'string' && /^[0-9a-f]*$/.test(publicKey) && publicKey.length === 2 * PUBLIC_KEY_BYTES;
    if (!isKey) refuseState(`[${i}].publicKey`, `lower-case hex of ${PUBLIC_KEY_BYTES} bytes`);
    if (!Number.isSafeInteger(balance) || balance! < 0) refuseState(`[${i}].balance`, 'a safe integer of at least 0');
    const unknown = Object.keys(rest)[0];
    if (unknown !== undefined) refuseState(`[${i}].${unknown}`, 'publicKey and balance only');
  }
  return appState as GenesisAccount[];
}

function refuseState(path: string, expected: string): never {
  throw new PqError('APP_STATE_INVALID', `application.state${path} must be ${expected}`, { path, expected });
}
