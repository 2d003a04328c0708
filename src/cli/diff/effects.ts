/**
 * Finds the changes of a policy that have decided no row. A row whose verdict changes, or is not known, counts for each change that may
 * be its cause. So a change that is left over has surely decided none.
 */

import type { Differences } from '../../backtest/diff/differences.ts';
import type { Result, Side } from '../../backtest/diff/side.ts';
import { harmless, plural } from '../../common/format.ts';
import { ANY_KIND } from '../../records/proposals.ts';
import { type ChangedPart, changeLines, partsChangedBetween } from '../../validator/policy/changed-parts.ts';
import type { Terminal } from '../ui/terminal.ts';

const MARKS = {
  'some rows': '',
  'only stricter': 'It has only made verdicts stricter in this table.',
  'no row': 'It decided no row.',
  'not known': 'It is not known whether it decided a row.',
  'not compared': 'Its kind is not compared.',
};

/** A change may also let something through that the table lacks, so only a milder verdict shows all that it does. */
const STRICTNESS: readonly Result['verdict'][] = ['approved', 'undecided', 'rejected', 'refused'];

interface Difference extends ChangedPart {
  decided: keyof typeof MARKS;
}

export class Effects {
  readonly differences: readonly Difference[];
  readonly #own: readonly Difference[];
  readonly #sides: readonly [Side, Side];
  readonly #spelledOut: Differences['spelledOut'];
  readonly #seen = new Set<string>();

  constructor(old: Side, next: Side, { spelledOut }: Differences) {
    const parts = partsChangedBetween(old.whole, next.whole);
    const isOwn = ({ kind = ANY_KIND }: ChangedPart): boolean => kind === next.kind || kind === ANY_KIND;
    this.#own = parts.filter(isOwn).map((part) => ({ ...part, decided: 'no row' }));
    const others = parts.filter((part) => !isOwn(part));
    this.differences = [...this.#own, ...others.map((part): Difference => ({ ...part, decided: 'not compared' }))];
    this.#sides = [old, next];
    this.#spelledOut = spelledOut;
  }

  /** `isKnown`: the row's verdict surely changes. */
  add(before: Result, after: Result, isKnown: boolean): void {
    const results = [before, after];
    const names = [rulesOnlyIn(before, after), rulesOnlyIn(after, before)];
    const isStricter = STRICTNESS.indexOf(after.verdict) > STRICTNESS.indexOf(before.verdict);
    const way = JSON.stringify([
      isKnown,
      isStricter,
      names,
      results.map(({ isRuled, fired }) => [isRuled, fired === undefined]),
    ]);
    if (this.#seen.has(way)) return;
    this.#seen.add(way);
    const texts = this.#sides.flatMap((side, i) => [
      ...(side.whole.agent.policy.rules ?? []).flatMap(({ name, when }) => (names[i]!.includes(name) ? when : [])),
      ...side.fieldsBehind(results[i]!, []).map(({ path }) => path),
    ]);
    const read = this.#spelledOut(texts.join(' ')).split(/\W+/);
    // Nobody knows the fields that a module, a check or a forest reads.
    const readsAll = this.#sides.some(
      ({ whole: { agent, settings }, kind }) => agent.functionsFor(kind).length > 0 || settings.forests?.[kind],
    );
    const causes = this.#own.filter(({ part, name = '' }) => {
      if (part === 'rule' || part === 'limit') return names.flat().includes(name);
      if (part === 'list' || part === 'window' || part === 'computed field') return readsAll || read.includes(name);
      if (part === 'schema') return results.some(({ fired }) => fired === undefined);
      if (part === 'module' || ['plugins', 'windows', 'masks'].includes(name)) return true;
      return !before.isRuled || !after.isRuled;
    });
    // A schema may also change how a rule reads a value.
    const possible = causes.length > 0 ? causes : this.#own;
    // A new rule and its new window decide together. But of two changed parts, one may be enough.
    const isSure = isKnown && possible.filter(({ change }) => change === 'changed').length < 2;
    for (const cause of possible) {
      const sure = isStricter && cause.change === 'changed' ? 'only stricter' : 'some rows';
      if (cause.decided !== 'some rows') cause.decided = isSure ? sure : 'not known';
    }
  }

  show(terminal: Terminal): void {
    for (const line of changeLines(this.differences, ({ decided }) => MARKS[decided]))
      terminal.unwrapped(harmless(line));
    terminal.line(this.differences.length > 0 ? '' : 'Both folders have the same policy.\n');
  }

  /** Follows a result that could be taken for an all-clear. */
  showUntested(terminal: Terminal): void {
    const { length } = this.differences.filter(({ decided }) => decided !== 'some rows');
    if (length > 0)
      terminal.line(
        terminal.paint('yellow', `Other rows may be. Check the ${plural(length, 'marked change')} by hand.`),
      );
  }
}

/** A verdict that the rules give under both policies is no cause of a change. */
function rulesOnlyIn({ fired = [] }: Result, other: Result): string[] {
  return fired.flatMap(({ name, verdict }) => (other.fired?.some((each) => each.verdict === verdict) ? [] : name));
}
