/** Tells the records that break a limit by themselves from those that only compete with others in flight. The latter get a second look. */
import type { Agent } from '../../agent/agent.ts';
import { VERDICT } from '../../agent/opinion.ts';
import type { Basis } from '../../agent/reasons/grounds.ts';
import type { IdentifiedProposal, Proposal } from '../../protocol/types.ts';
import type { ProposalData } from '../../records/proposals.ts';
import { isOpen, settledOf, type WindowValue, withWindows } from '../../records/windows/window-values.ts';
import type { Clock } from '../clock.ts';
import type { Entry } from './entries.ts';
import type { SeenWindows } from './judge.ts';

/** A total with which every amount fits. Code that still objects has another reason than a limit. */
const ENDLESS_ROOM = -1e15;

/** A vote that does not approve. `limits`: the rules, checks and modules that stop the record without the others in flight. */
export interface Stop {
  readonly author: number;
  readonly limits: readonly string[];
}

export interface Relief {
  readonly seen: SeenWindows;
  /** The records that `seen` leaves out. Call `alone` at once: it gives the forms in which the limits must still stop one of them. */
  readonly breaches: readonly { readonly proposal: Proposal; alone(): ProposalData[] }[];
  /** The member that has sent all records that take room although this validator does not approve them. */
  readonly member: string | undefined;
}

export interface RivalBook {
  note(proposal: IdentifiedProposal, kind: string, stop: Stop): void;
  relieve(proposal: IdentifiedProposal, item: ProposalData, limits: readonly string[]): Relief | undefined;
}

export interface CompetitionParts {
  /** An agent without this method has no policy, and so no limit. */
  readonly agent: Partial<Pick<Agent, 'objectorsOf'>>;
  readonly clock: Clock;
  readonly deadlineMs: () => number;
  readonly windows: { readonly rivals: RivalBook };
}

export class Competition {
  readonly #parts: CompetitionParts;
  /** Resolves when the votes that are under way have been noted. */
  #noted: Promise<void> = Promise.resolve();

  constructor(parts: CompetitionParts) {
    this.#parts = parts;
  }

  /** Sets `competing` in the entries that only compete. Returns those that have got milder windows, and must be judged again. */
  async relieve(
    entries: readonly Entry[],
    asked: Promise<{ readonly basis?: Basis } | null>,
    author: number,
  ): Promise<Entry[]> {
    const { agent, windows, clock, deadlineMs } = this.#parts;
    const sorting = asked.then((said) => {
      const basis = said?.basis;
      const stopped = entries.filter(
        ({ answer, windows }) =>
          basis && windows && answer !== undefined && basis.ballots.verdicts[answer] !== VERDICT.APPROVE,
      );
      return Promise.all(stopped.map((entry) => this.#sort(entry, basis!, author)));
    });
    this.#noted = Promise.allSettled([this.#noted, sorting]).then(() => undefined);
    await sorting;
    const competing = entries.filter((entry) => entry.competing !== undefined);
    if (competing.length === 0) return [];
    // The records before these may be in other blocks of the same commit. A slow one must not cost this block its vote.
    await Promise.race([this.#noted, new Promise<void>((resolve) => clock.after(deadlineMs(), resolve))]);
    const objectors = new Map<Proposal, Promise<string[] | undefined>[]>();
    const relieved = competing.map(async (entry) => {
      const { limits } = entry.competing!;
      const relief = windows.rivals.relieve(entry.payload.at(entry.position), entry.item!, limits);
      entry.competing = { limits, member: relief?.member };
      const asking = relief?.breaches.flatMap(({ proposal, alone }) =>
        objectors.getOrInsertComputed(proposal, () => alone().map((item) => agent.objectorsOf!(item, author))),
      );
      const stillBreak = (await Promise.all(asking ?? [])).every((names) =>
        limits.every((name) => names?.includes(name)),
      );
      if (relief === undefined || !stillBreak) return [];
      entry.windows = { ...entry.windows, ...relief.seen };
      return entry;
    });
    return (await Promise.all(relieved)).flat();
  }

  async #sort(entry: Entry, basis: Basis, author: number): Promise<void> {
    const { set, values } = entry.windows!;
    if (!set.windows.some(({ only }) => only === 'approved')) return;
    const ask = (given: readonly WindowValue[]): Promise<string[] | undefined> =>
      this.#parts.agent.objectorsOf!(withWindows(entry.item!, set, given), author);
    const all = basis.objectorsAt(entry.answer!);
    const settled = values.map(settledOf);
    const alone = all.length > 0 && values.some(isOpen) ? await ask(settled) : all;
    if (all.length > 0 && alone?.length === 0) {
      entry.competing = { limits: all };
      return;
    }
    // Code may object for a reason that only this member knows.
    const isCode = (name: string): boolean => basis.policy.modules.some((each) => each.name === name);
    const roomy = settled.map((value, i) => (set.windows[i]!.only === 'approved' ? ENDLESS_ROOM : value));
    const always = alone?.some(isCode) ? await ask(roomy) : [];
    const limits = alone?.filter((name) => !isCode(name) || always?.includes(name) === false) ?? [];
    this.#parts.windows.rivals.note(entry.payload.at(entry.position), set.kind, { author, limits });
  }
}
