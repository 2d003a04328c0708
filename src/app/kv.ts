import { concatBytes, utf8 } from '../common/bytes.ts';
import { PqError } from '../common/errors.ts';
import type { Kernels, TreeKernel } from '../kernels/kernels.ts';
import type { Payload } from '../protocol/blocks/payload.ts';
import { keysOfEach } from '../protocol/conflict-keys.ts';
import type { IdentifiedProposal, Proposal, ProposalKeys } from '../protocol/types.ts';
import {
  type Application,
  type ApplicationInfo,
  type ApplicationParts,
  type BlockToFinalize,
  type CheckResult,
  type FinalizedBlock,
  PROPOSAL_VERSION,
  type ProposalDescription,
  RECEIPT,
  type ReceiptCode,
  TEST_SEED,
} from './application.ts';
import { PairTable } from './pair-table.ts';
import { Progress } from './progress.ts';
import { refuseSnapshot } from './snapshot-error.ts';
import { type StateSnapshot, StateViews } from './state-view.ts';

/** Kinds of proposals of `kv`. */
export const SET_KIND = 16;
export const CREATE_KIND = 17;
/** Maximum number of keys. */
export const MAX_ENTRIES = 1_000_000;
const CREATE_PREFIX = utf8('pq/kv/create/1');

const NO_CLAIMS: ProposalKeys = { wellFormed: true, keys: [] };
const ACCEPTED: CheckResult = { ok: true };

/** A body: key length u8 ‖ key ‖ value. Throws `KV_KEY_LENGTH` for a key of other than 1 … 255 bytes. */
export function encodePair(key: Uint8Array, value: Uint8Array): Uint8Array {
  if (key.length < 1 || key.length > 255) {
    throw new PqError('KV_KEY_LENGTH', 'Choose a key of 1 to 255 bytes', { length: key.length });
  }
  return concatBytes(Uint8Array.of(key.length), key, value);
}

/**
 * Keys and values that anybody may write. SET has no conflicts: the last one in decision order wins. CREATE claims its key, so of
 * two conflicting ones only the first is approved. It fails if the key exists. Genesis state: an array of [key, value], both
 * text.
 */
export class KeyValue implements Application {
  readonly name = 'kv';
  readonly checksAtOnce = true;
  readonly #parts: ApplicationParts;
  readonly #kernels: Kernels;
  readonly #chainId: Uint8Array;
  /** In the order in which the keys were first written, which is the order of the leaves. */
  #pairs: PairTable;
  readonly #views = new StateViews<Uint8Array>();
  #tree: TreeKernel;
  #progress: Progress;

  constructor(parts: ApplicationParts) {
    const { kernels, chainId, seed = TEST_SEED } = parts;
    this.#parts = parts;
    this.#kernels = kernels;
    this.#chainId = chainId;
    this.#pairs = new PairTable(seed);
    this.#tree = kernels.createTree();
    this.#progress = new Progress(this.#tree.root());
  }

  info(): ApplicationInfo {
    return this.#progress.last;
  }

  initChain(appState: unknown): Uint8Array {
    if (this.#pairs.size > 0 || this.#progress.last.lastIndex > 0) {
      throw new PqError('APP_INITIALISED', 'This application has a state already: start with a fresh one');
    }
    for (const [key, value] of parseGenesis(appState)) this.#put(encodePair(utf8(key), utf8(value)));
    this.#progress = new Progress(this.#tree.root());
    return this.#progress.last.stateRoot;
  }

  readonly keys = (proposal: Proposal): ProposalKeys => {
    if (!isPair(proposal)) return { wellFormed: false };
    if (proposal.kind !== CREATE_KIND) return NO_CLAIMS;
    return { wellFormed: true, keys: [this.#kernels.sha3_256(CREATE_PREFIX, keyOf(proposal.body))] };
  };
  readonly keysOf = keysOfEach(this.keys);

  areOpaque(payload: Payload): boolean {
    const { bytes, count, kinds } = payload;
    for (let i = 0; i < count; i++) {
      const isKnown = isPairKind(payload.versionOf(i), kinds[i]!);
      if (!isKnown || !hasKey(bytes, payload.bodyStart(i), payload.bodyEnd(i))) return false;
    }
    return true;
  }

  checkTx({ proposal }: IdentifiedProposal): CheckResult {
    if (isPair(proposal)) return ACCEPTED;
    return { ok: false, code: 'MALFORMED', message: 'Send kind 16 or 17 with the body: key length, key, value' };
  }

  finalizeBlock({ index, approved }: BlockToFinalize): FinalizedBlock {
    this.#progress.begin(index);
    const receipts = Array.from(approved, ({ proposal }) => this.#execute(proposal));
    const stateRoot = this.#tree.root();
    this.#progress.executed(index, stateRoot);
    return { receipts, stateRoot };
  }

  describe(proposal: Proposal): ProposalDescription {
    return { kind: 'other', body: proposal.body };
  }

  snapshot(): StateSnapshot {
    const { size } = this.#pairs;
    const head = this.#progress.head(this.name, this.#chainId, size);
    return this.#views.open(head, this.#pairs.values(), size, encodeEntry);
  }

  restore(snapshot: Iterable<Uint8Array>, expected?: ApplicationInfo): void {
    const pieces = snapshot[Symbol.iterator]();
    const { index, elements } = Progress.open(this.name, this.#chainId, pieces);
    const restored = new KeyValue(this.#parts);
    for (let piece = pieces.next(); !piece.done; piece = pieces.next()) {
      for (const pair of splitPairs(piece.value)) {
        if (restored.#pairs.find(pair) >= 0) refuseSnapshot('keys');
        restored.#put(pair);
      }
    }
    if (restored.#pairs.size !== elements) refuseSnapshot('length');
    const progress = new Progress(restored.#tree.root(), index);
    progress.require(expected);
    this.#pairs = restored.#pairs;
    this.#tree = restored.#tree;
    this.#progress = progress;
  }

  #execute(proposal: Proposal): ReceiptCode {
    if (!isPair(proposal)) return RECEIPT.MALFORMED;
    const position = this.#pairs.find(proposal.body);
    if (position >= 0 && proposal.kind === CREATE_KIND) return RECEIPT.KEY_EXISTS;
    if (position < 0 && this.#pairs.size >= MAX_ENTRIES) return RECEIPT.STATE_FULL;
    this.#put(proposal.body, position);
    return RECEIPT.OK;
  }

  /** `position`: that of the pair with the same key; −1 if there is none. */
  #put(pair: Uint8Array, position = -1): void {
    const held = this.#pairs.get(position);
    if (held === undefined) return this.#tree.set(this.#pairs.add(pair), pair);
    this.#views.keep(position, held);
    this.#pairs.replace(position, pair);
    this.#tree.set(position, pair);
  }
}

function isPair({ version, kind, body }: Proposal): boolean {
  return isPairKind(version, kind) && hasKey(body);
}

function isPairKind(version: number, kind: number): boolean {
  return version === PROPOSAL_VERSION && (kind === SET_KIND || kind === CREATE_KIND);
}

/** True if the bytes [start, end) begin with a key. */
function hasKey(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
  return end > start && bytes[start] !== 0 && end - start > bytes[start]!;
}

function keyOf(pair: Uint8Array): Uint8Array {
  return pair.subarray(1, 1 + pair[0]!);
}

/** Value length u32 ‖ pair. */
function encodeEntry(pair: Uint8Array): Uint8Array {
  const length = new Uint8Array(4);
  new DataView(length.buffer).setUint32(0, pair.length - 1 - pair[0]!, true);
  return concatBytes(length, pair);
}

/** The encoded pairs in a piece of a snapshot, as views. */
function* splitPairs(state: Uint8Array): Generator<Uint8Array> {
  const view = new DataView(state.buffer, state.byteOffset, state.byteLength);
  for (let at = 0; at < state.length;) {
    const keyLength = at + 4 < state.length ? state[at + 4]! : refuseSnapshot('length');
    const end = at + 5 + keyLength + view.getUint32(at, true);
    const pair = state.subarray(at + 4, end);
    yield end <= state.length && hasKey(pair) ? pair : refuseSnapshot('length');
    at = end;
  }
}

function parseGenesis(appState: unknown): readonly (readonly [string, string])[] {
  const isPair = (entry: unknown) =>
    Array.isArray(entry) && entry.length === 2 && entry.every((text) => typeof text === 'string');
  const pairs = Array.isArray(appState) && appState.every(isPair) ? (appState as [string, string][]) : undefined;
  const keys = pairs?.map(([key]) => key) ?? [];
  if (!pairs || new Set(keys).size < keys.length || !keys.every((key) => isKeyLength(utf8(key).length))) {
    const expected = 'an array of [key, value], both text, each key once and of 1 to 255 bytes';
    throw new PqError('APP_STATE_INVALID', `application.state must be ${expected}`, { path: '', expected });
  }
  return pairs;
}

function isKeyLength(length: number): boolean {
  return length >= 1 && length <= 255;
}
