/** Equivocations that this node has seen, each with evidence that anybody can check. One for each validator and epoch is enough. */
import { type KeptEvidence, MAX_KEPT_EVIDENCE } from '../../client/messages.ts';
import { encodeEvidence, evidenceOf } from '../../protocol/proofs/evidence.ts';
import type { AcceptedBlock } from '../../protocol/types.ts';
import type { Store } from '../../store/store.ts';

type MetaStore = Pick<Store, 'getMeta' | 'setMeta'>;

/** Key of the list of stored evidence. Each entry has epoch u32, round u32 and author u16. */
const LIST = 'evidence';
const LINE_BYTES = 10;

export class EvidenceBook {
  readonly #store: MetaStore;

  constructor(store: MetaStore) {
    this.#store = store;
  }

  /** Adds two different blocks that one author signed for one round. */
  add(one: AcceptedBlock, other: AcceptedBlock): void {
    const { epoch, round, author } = one.header;
    const lines = this.#lines();
    if (lines.length >= MAX_KEPT_EVIDENCE) return;
    if (lines.some((line) => line.epoch === epoch && line.author === author)) return;
    const line = Buffer.alloc(LINE_BYTES);
    line.writeUInt32LE(epoch, 0);
    line.writeUInt32LE(round, 4);
    line.writeUInt16LE(author, 8);
    this.#store.setMeta(nameOf(epoch, author), encodeEvidence(evidenceOf(one, other)));
    this.#store.setMeta(LIST, Buffer.concat([this.#store.getMeta(LIST) ?? Buffer.alloc(0), line]));
  }

  /** In the order in which it was seen. */
  all(): KeptEvidence[] {
    return this.#lines().map((line) => ({ ...line, bytes: this.#store.getMeta(nameOf(line.epoch, line.author))! }));
  }

  #lines(): Omit<KeptEvidence, 'bytes'>[] {
    const list = Buffer.from(this.#store.getMeta(LIST) ?? []);
    return Array.from({ length: list.length / LINE_BYTES }, (_, i) => {
      const at = i * LINE_BYTES;
      return { epoch: list.readUInt32LE(at), round: list.readUInt32LE(at + 4), author: list.readUInt16LE(at + 8) };
    });
  }
}

/** Adds the evidence that another home of this member has seen. */
export function mergeEvidence(theirs: Pick<Store, 'getMeta'>, own: Pick<Store, 'getMeta' | 'setMeta'>): void {
  const linesOf = (list: Uint8Array = new Uint8Array(0)): [string, Buffer][] =>
    Array.from({ length: list.length / LINE_BYTES }, (_, i) => {
      const line = Buffer.from(list.subarray(i * LINE_BYTES, (i + 1) * LINE_BYTES));
      return [nameOf(line.readUInt32LE(0), line.readUInt16LE(8)), line];
    });
  const lines = new Map(linesOf(own.getMeta(LIST)));
  for (const [name, line] of linesOf(theirs.getMeta(LIST))) {
    if (lines.has(name) || lines.size >= MAX_KEPT_EVIDENCE) continue;
    own.setMeta(name, theirs.getMeta(name)!);
    own.setMeta(LIST, Buffer.concat([...lines.set(name, line).values()]));
  }
}

function nameOf(epoch: number, author: number): string {
  return `evidence/${epoch}/${author}`;
}
