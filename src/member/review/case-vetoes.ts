/** Tells the open cases whose records a rule of this member forbids. No finding of this member approves those. */

import { isPqError } from '../../common/errors.ts';
import type { Screening, VetoRefusal } from '../../node/admission/screening.ts';
import type { ArchiveReader } from '../../node/archive/reader.ts';
import type { Rulebook } from '../../records/rules/rulebook.ts';
import type { Case } from './case-book.ts';

type Vetoes = Pick<Screening, 'vetoOf' | 'lacksWindowsOf' | 'reserve'>;

export class CaseVetoes {
  readonly #archive: ArchiveReader;
  readonly #screening: Vetoes;
  readonly #rulebook: () => Rulebook;
  /** A finding is asked for often. A reload brings another rulebook. */
  readonly #known = new WeakMap<Case, { readonly rulebook: Rulebook; readonly refusal: VetoRefusal | undefined }>();

  constructor(archive: ArchiveReader, screening: Vetoes, rulebook: () => Rulebook) {
    this.#archive = archive;
    this.#screening = screening;
    this.#rulebook = rulebook;
  }

  /**
   * `RECORD_VETOED`, `VETO_UNKNOWN`, or the archive's error while the record cannot be read. Undefined if no veto fires. Windows change all the time,
   * so an answer that has an effect needs `isFresh`.
   */
  on(open: Case, isFresh: boolean): VetoRefusal | undefined {
    const rulebook = this.#rulebook();
    if (!rulebook.vetoes.has(open.kind)) return undefined;
    const last = this.#known.get(open);
    try {
      const isOutdated = last?.refusal?.code === 'VETO_UNKNOWN' && !this.#screening.lacksWindowsOf(open.kind);
      if (isFresh || isOutdated || last?.rulebook !== rulebook)
        return this.#screening.vetoOf(this.#archive.at(open.cursor));
      return last.refusal;
    } catch (error) {
      if (isPqError(error)) return error;
      throw error;
    }
  }

  /** Like {@link on}, and keeps the answer for later calls, unless it is an error of the archive. */
  renew(open: Case, isFresh: boolean): VetoRefusal | undefined {
    const refusal = this.on(open, isFresh);
    if (!isPqError(refusal)) this.#known.set(open, { rulebook: this.#rulebook(), refusal });
    return refusal;
  }

  /** Checks the vetoes again. If none refuses the case, its record uses up the limits of later cases. */
  beforeApproval(open: Case): VetoRefusal | undefined {
    const refusal = this.renew(open, true);
    if (refusal !== undefined || !this.#rulebook().vetoes.has(open.kind)) return refusal;
    try {
      this.#screening.reserve(this.#archive.at(open.cursor));
      return undefined;
    } catch (error) {
      if (isPqError(error)) return error;
      throw error;
    }
  }
}
