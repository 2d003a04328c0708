/**
 * Asks users' code about a record. A window may have several values, because of records in flight or other spellings of an id. None of them
 * may help the record to pass, so the strictest answer counts. The code may call a slow service, so it is asked again only for the windows
 * that it has read.
 */
import type { ProposalData } from '../records/proposals.ts';
import { copyOfItem, watchedCopyOf } from '../records/record-copy.ts';
import { forCode, type RuleRecord } from '../records/windows/window-values.ts';
import type { Module, ModuleVerdict } from './modules.ts';

export type Asking = (copy: ProposalData) => ReturnType<Module>;

/** Modules share these copies, so that a module can hand a field to the next one. */
export class RecordCopies {
  readonly #first: ProposalData;
  readonly #role: 'module' | 'check';
  readonly #open: { variantsFor: NonNullable<RuleRecord['variantsFor']>; read: Set<string> } | undefined;
  readonly #unknown: object | undefined;
  #byText: Map<string, ProposalData> | undefined;

  constructor(given: ProposalData, role: 'module' | 'check') {
    const { record, variantsFor, added, unknown } = forCode(given);
    const item = record as ProposalData;
    // A copy cannot notice that a missing field is read.
    this.#open = variantsFor && { variantsFor, read: new Set(added!.filter((name) => item.data[name] === undefined)) };
    this.#unknown = unknown;
    this.#first = this.#copyOf(item);
    this.#role = role;
  }

  #copyOf(item: ProposalData): ProposalData {
    const copy = this.#open ? watchedCopyOf(item, this.#open.read) : copyOfItem(item);
    Object.assign(copy.data, this.#unknown);
    return copy;
  }

  ask(code: Asking): ReturnType<Module> {
    return this.#open ? this.#askInVariants(code) : code(this.#first);
  }

  async #askInVariants(code: Asking): Promise<ModuleVerdict> {
    const { variantsFor, read } = this.#open!;
    this.#byText ??= new Map();
    let strictest = await code(this.#first);
    for (let known = 0; known < read.size;) {
      known = read.size;
      for (const variant of variantsFor(Array.from(read, (path) => ({ path })))) {
        if (this.#role === 'check' && strictest.verdict === 'reject') return strictest;
        const answer = await code(this.#byText.getOrInsertComputed(variant.text, () => this.#copyOf(variant)));
        if (strictnessOf(answer) > strictnessOf(strictest)) strictest = answer;
      }
    }
    return strictest;
  }
}

/** A check that abstains with a reason asks for a person. */
function strictnessOf({ verdict, weight, reason }: ModuleVerdict): number {
  return { approve: -weight, abstain: Number(reason !== undefined), reject: 2 + weight }[verdict];
}
