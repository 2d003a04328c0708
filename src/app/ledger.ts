import type { Kernels, TreeKernel } from '../kernels/kernels.ts';
import { PUBLIC_KEY_BYTES } from '../protocol/constants.ts';
import { IdMap } from '../protocol/id-map.ts';
import { putU64 } from '../protocol/ssz.ts';
import { uint } from '../protocol/ssz-types.ts';
import { type ApplicationParts, RECEIPT, type ReceiptCode, TEST_SEED } from './application.ts';
import { AccountBehaviour, BEHAVIOUR_BYTES } from './behaviour.ts';
import { NONCE_BITMAP_BYTES, NonceWindow } from './nonce-window.ts';
import { ACCOUNT_ID_BYTES, accountId, type Transfer } from './payments-format.ts';
import type { SnapshotHead } from './progress.ts';
import { refuseSnapshot } from './snapshot-error.ts';
import { type StateSnapshot, StateViews } from './state-view.ts';

/**
 * The account that fees go to. No key hashes to this id, so nobody can ever spend from it. The fees are burned, but stay visible,
 * and the sum of all balances never changes.
 */
export const FEE_ACCOUNT_ID = new Uint8Array(ACCOUNT_ID_BYTES);
/** Maximum number of accounts. Registering is free, so their number must be bounded. */
export const MAX_ACCOUNTS = 1_000_000;
/** balance u64 ‖ lowest nonce u64 ‖ used nonces ‖ behaviour. */
const ENTRY_BYTES = 16 + NONCE_BITMAP_BYTES + BEHAVIOUR_BYTES;
const LEAF_BYTES = ACCOUNT_ID_BYTES + ENTRY_BYTES;
const RECORD_BYTES = PUBLIC_KEY_BYTES + ENTRY_BYTES;

export interface Account {
  readonly id: Uint8Array;
  /** ML-DSA-65; empty for the fee account. */
  readonly publicKey: Uint8Array;
  /** Safe integer ≥ 0. */
  readonly balance: number;
  readonly nonces: NonceWindow;
  readonly behaviour: AccountBehaviour;
}

interface Entry extends Account {
  readonly position: number;
  balance: number;
}

/** Accounts in the order of their registration, and the Merkle tree over them. Account 0 is the fee account. */
export class Ledger {
  readonly #kernels: Kernels;
  readonly #accounts: Entry[] = [];
  /** Positions of the accounts by id. */
  readonly #positions: IdMap;
  readonly #tree: TreeKernel;
  readonly #views = new StateViews<Entry>();
  /** Accounts that have changed since their leaf in the tree was written. */
  readonly #changed = new Set<Entry>();

  constructor({ kernels, seed = TEST_SEED }: Pick<ApplicationParts, 'kernels' | 'seed'>) {
    this.#kernels = kernels;
    this.#positions = new IdMap(seed);
    this.#tree = kernels.createTree();
    this.#add(FEE_ACCOUNT_ID, new Uint8Array(0), 0);
  }

  /** Number of accounts, the fee account included. */
  get size(): number {
    return this.#accounts.length;
  }

  account(id: Uint8Array): Account | undefined {
    return this.#find(id);
  }

  #find(id: Uint8Array): Entry | undefined {
    return this.#accounts[this.#positions.get(id)];
  }

  /** Every account in the order of registration. */
  accounts(): readonly Account[] {
    return this.#accounts;
  }

  /** Opens an account with a balance. The caller must have checked the key, and that the sum of balances stays a safe integer. */
  register(publicKey: Uint8Array, balance = 0): ReceiptCode {
    const id = accountId(this.#kernels, publicKey);
    if (this.account(id)) return RECEIPT.ALREADY_REGISTERED;
    if (this.size >= MAX_ACCOUNTS) return RECEIPT.STATE_FULL;
    this.#add(id, Uint8Array.from(publicKey), balance);
    return RECEIPT.OK;
  }

  /**
   * Executes a transfer at a commit time, or returns the reason why it cannot be executed. `isSigned` checks the signature against the
   * sender's key. It is asked last, because it is expensive.
   */
  transfer(from: Uint8Array, transfer: Transfer, timeMs: number, isSigned: (key: Uint8Array) => boolean): ReceiptCode {
    const { nonce, to, amount, fee } = transfer;
    const sender = this.#find(from);
    if (!sender || sender.publicKey.length === 0) return RECEIPT.UNKNOWN_ACCOUNT;
    const isFree = sender.nonces.check(nonce);
    if (isFree !== 'OK') return RECEIPT[isFree];
    const recipient = this.#find(to);
    if (!recipient || recipient.publicKey.length === 0) return RECEIPT.UNKNOWN_RECIPIENT;
    if (sender.balance < amount + fee) return RECEIPT.INSUFFICIENT_BALANCE;
    if (!isSigned(sender.publicKey)) return RECEIPT.BAD_SIGNATURE;
    const fees = this.#accounts[0]!;
    // Views do not contain the fee account, whose balance is in the snapshot's head.
    this.#views.keep(sender.position - 1, sender);
    this.#views.keep(recipient.position - 1, recipient);
    sender.balance -= amount + fee;
    recipient.balance += amount;
    fees.balance += fee;
    sender.nonces.use(nonce);
    sender.behaviour.send(amount, recipient.id, timeMs);
    recipient.behaviour.receive(amount, sender.id, timeMs);
    this.#changed.add(sender).add(recipient).add(fees);
    return RECEIPT.OK;
  }

  /** Merkle root over the accounts. */
  root(): Uint8Array {
    for (const account of this.#changed) this.#tree.set(account.position, leafOf(account));
    this.#changed.clear();
    return this.#tree.root();
  }

  /** The whole ledger as it is now. `head` gets the balance of the fee account; the records of the other accounts follow. */
  snapshot(head: (accounts: number, state: Uint8Array) => Uint8Array): StateSnapshot {
    const accounts = this.#accounts.values();
    accounts.next();
    const state = uint(64).encode(this.#accounts[0]!.balance);
    const others = this.size - 1;
    return this.#views.open(head(others, state), accounts, others, encodeRecord);
  }

  /** Restores a ledger from a {@link snapshot}: `state` of its head, and the other pieces. Throws `APP_SNAPSHOT_INVALID`. */
  static restore(
    parts: Pick<ApplicationParts, 'kernels' | 'seed'>,
    { elements, state }: SnapshotHead,
    pieces: Iterator<Uint8Array>,
  ): Ledger {
    if (state.length !== 8) refuseSnapshot('length');
    const ledger = new Ledger(parts);
    ledger.#accounts[0]!.balance = readU64(state, 0);
    for (let piece = pieces.next(); !piece.done; piece = pieces.next()) {
      if (piece.value.length % RECORD_BYTES !== 0) refuseSnapshot('length');
      for (let at = 0; at < piece.value.length; at += RECORD_BYTES) ledger.#addRecord(piece.value, at);
    }
    const supply = ledger.#accounts.reduce((sum, { balance }) => sum + balance, 0);
    if (ledger.size - 1 !== elements || !Number.isSafeInteger(supply)) refuseSnapshot('accounts');
    return ledger;
  }

  #addRecord(bytes: Uint8Array, at: number): void {
    const publicKey = bytes.slice(at, at + PUBLIC_KEY_BYTES);
    const id = accountId(this.#kernels, publicKey);
    if (this.account(id)) refuseSnapshot('accounts');
    const low = readU64(bytes, at + PUBLIC_KEY_BYTES + 8);
    const nonces = new NonceWindow(low, bytes.slice(at + PUBLIC_KEY_BYTES + 16, at + RECORD_BYTES - BEHAVIOUR_BYTES));
    const behaviour = AccountBehaviour.decode(bytes, at + RECORD_BYTES - BEHAVIOUR_BYTES);
    this.#add(id, publicKey, readU64(bytes, at + PUBLIC_KEY_BYTES), nonces, behaviour);
  }

  #add(
    id: Uint8Array,
    publicKey: Uint8Array,
    balance: number,
    nonces = new NonceWindow(),
    behaviour = new AccountBehaviour(),
  ): void {
    const entry: Entry = { id, publicKey, balance, nonces, behaviour, position: this.#accounts.length };
    this.#accounts.push(entry);
    this.#positions.set(id, 0, entry.position);
    this.#changed.add(entry);
  }
}

/** Public key ‖ leaf without its id. */
function encodeRecord(account: Account): Uint8Array {
  const record = new Uint8Array(RECORD_BYTES);
  record.set(account.publicKey);
  record.set(leafOf(account).subarray(ACCOUNT_ID_BYTES), PUBLIC_KEY_BYTES);
  return record;
}

const LEAF = new Uint8Array(LEAF_BYTES);
const LEAF_VIEW = new DataView(LEAF.buffer);

/**
 * Leaf of the state tree. It has the id instead of the key, because the id is the key's hash. The array is overwritten by the next call: a new
 * one for each leaf would cost more than filling it.
 */
function leafOf({ id, balance, nonces, behaviour }: Account): Uint8Array {
  LEAF.set(id);
  putU64(LEAF_VIEW, ACCOUNT_ID_BYTES, balance);
  putU64(LEAF_VIEW, ACCOUNT_ID_BYTES + 8, nonces.low);
  LEAF.set(nonces.bits, ACCOUNT_ID_BYTES + 16);
  behaviour.encode(LEAF, LEAF_BYTES - BEHAVIOUR_BYTES);
  return LEAF;
}

function readU64(bytes: Uint8Array, at: number): number {
  const value = Number(new DataView(bytes.buffer, bytes.byteOffset).getBigUint64(at, true));
  return Number.isSafeInteger(value) ? value : refuseSnapshot('number');
}
