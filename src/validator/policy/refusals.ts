/** The refusals of one reload that an operator may override. Their id covers exactly these refusals, and the policy that has caused them. */

import { hash } from 'node:crypto';
import { isPqError, PqError } from '../../common/errors.ts';
import { shellWord } from '../../common/format.ts';
import { errorText } from '../../records/budget.ts';

const ID_DIGITS = 16;
/** One message has so many refusals. With more, nobody has seen them all, so there is no id. */
const MAX_SHOWN = 100;

export class Refusals {
  readonly errors: PqError[] = [];
  /** Stands for the new policy. It is undefined until all checks have run. */
  #subject: unknown;
  readonly #forced: readonly string[];

  /** `forced`: the ids of `--force`. */
  constructor(forced: readonly string[]) {
    this.#forced = forced;
  }

  readonly add = (error: PqError): void => void this.errors.push(error);

  /** Call it after the last check. Throws the first refusal, unless the operator has overridden them all. `later`: see {@link isForced}. */
  close(subject: unknown, later?: PqError): void {
    this.#subject = subject;
    if (this.errors.length > 0 && !this.isForced() && !this.isForced(later)) throw this.errors[0];
  }

  /** True if the operator has overridden these refusals, and `later` with them. */
  isForced(later?: PqError): boolean {
    return this.#forced.includes(this.idWith(later));
  }

  /** Messages count recent records, which change between two reloads. So the id has only codes and data. */
  idWith(later?: PqError): string {
    const causes = [...this.errors, ...(later ? [later] : [])].map(({ code, data }) => [code, data]);
    return hash('sha256', JSON.stringify([this.#subject, causes])).slice(0, ID_DIGITS);
  }

  /** The messages of `thrown` and of all refusals, and the override if there is one. Without its `folder`, a reload would take the earlier one. */
  text(thrown: unknown, reword = (message: string): string => message, folder?: string): string {
    const command = `pq model reload${folder === undefined ? '' : ` --policy ${shellWord(folder)}`}`;
    const all = [...new Set([thrown, ...this.errors])];
    const lines = all
      .slice(0, MAX_SHOWN)
      .map((each) => (isPqError(each) ? `${each.code}: ${reword(each.message)}` : errorText(each)));
    if (all.length > MAX_SHOWN) lines.push(`There are ${all.length - MAX_SHOWN} more refusals.`);
    else if (this.#subject !== undefined && all.length === this.errors.length)
      lines.push(
        `If ${all.length === 1 ? 'this change is' : `all ${all.length} changes are`} meant, repeat ${command} with --force ${this.idWith()}.`,
      );
    return lines.join(' ');
  }
}

/** Stands for the refusal that shows only after a reload has waited for new windows. */
export const UNFILLED = new PqError('WINDOWS_UNFILLED', 'The new policy reads windows that are not filled.');
