/** Compares each member's votes with the labels that were given at this node. Another member's vote that was not counted is unknown, and is left out. */
import type { Label } from './label-book.ts';
import { excusedIn, type KindSkill, skillIn, type Verdicts } from './member-skill.ts';

/** Members that are counted, also those of earlier committees. */
export const MAX_MEMBERS = 1024;
/** The newest records of each label whose votes are kept. A member that has judged well for a year may stop. */
const MAX_RECENT = 500;
/** Hex digits of an id that tell the recent records apart. */
const ID_DIGITS = 12;
const LETTERS = { APPROVE: 'A', REJECT: 'R', ABSTAIN: 'U' } as const;

interface Sums {
  /** Votes on labelled records, and the sum of their Brier scores. */
  labelled: number;
  squares: number;
  /** Votes on bad records, and the rejections among them. This pair and the next leave out findings, which are on hard records only. */
  bad: number;
  caught: number;
  good: number;
  refused: number;
}

type Recent = readonly [id: string, verdicts: Verdicts, kind?: string];

export interface StoredTally {
  /** A member's place in this list is its place in {@link Verdicts}. */
  readonly members: readonly (readonly [name: string, sums: Sums])[];
  readonly bad: readonly Recent[];
  readonly good: readonly Recent[];
}

export interface MemberFigures extends Omit<Sums, 'squares'> {
  readonly brier: number | null;
  /** A member has a model for each kind, and one of them may be broken. */
  readonly skills: readonly KindSkill[];
}

const NONE: Sums = { labelled: 0, squares: 0, bad: 0, caught: 0, good: 0, refused: 0 };

export class MemberTally {
  readonly #members = new Map<string, { readonly place: number; readonly sums: Sums }>();
  /** The oldest first. */
  readonly #recent: { bad: Recent[]; good: Recent[] };
  /** Every status of the node asks for the figures. */
  readonly #figures = new Map<string, MemberFigures>();

  constructor({ members, bad, good }: StoredTally = { members: [], bad: [], good: [] }) {
    for (const [place, [name, sums]] of members.entries()) this.#members.set(name, { place, sums });
    this.#recent = { bad: [...bad], good: [...good] };
  }

  stored(): StoredTally {
    return { members: Array.from(this.#members, ([name, { sums }]) => [name, sums]), ...this.#recent };
  }

  /** Counts a label, and takes back the one that it replaces. */
  add(label: Pick<Label, 'id' | 'kind' | 'votes' | 'reject' | 'isFinding' | 'was'>): void {
    const { votes, reject, isFinding, was } = label;
    if (was?.reject === reject) return;
    this.#figures.clear();
    const id = label.id.slice(0, ID_DIGITS);
    if (was !== undefined) {
      this.#count(votes, was, -1);
      const side = was.reject ? 'bad' : 'good';
      this.#recent[side] = this.#recent[side].filter(([each]) => each !== id);
    }
    const verdicts = this.#count(votes, label, 1);
    const recent = this.#recent[reject ? 'bad' : 'good'];
    if (!isFinding && recent.push([id, verdicts, label.kind ?? '']) > MAX_RECENT) recent.shift();
  }

  of(name: string): MemberFigures {
    let figures = this.#figures.get(name);
    if (figures === undefined) {
      const { place = -1, sums: { squares, ...sums } = NONE } = this.#members.get(name) ?? {};
      const skills = [...new Set(this.#recent.bad.map(([, , kind = '']) => kind))].map((kind) => {
        const [bad, good] = [this.#recent.bad, this.#recent.good].map((side) =>
          side.flatMap(([, verdicts, own = '']) => (own === kind ? verdicts : [])),
        );
        return { kind, skill: skillIn(bad!, good!, place), excused: excusedIn(good!, place) };
      });
      const brier = sums.labelled === 0 ? null : Math.max(0, squares) / sums.labelled;
      figures = { ...sums, brier, skills };
      this.#figures.set(name, figures);
    }
    return figures;
  }

  #count(votes: Label['votes'], { reject, isFinding }: Pick<Label, 'reject' | 'isFinding'>, sign: number): Verdicts {
    const letters: string[] = [];
    for (const [name, verdict, confidence] of votes) {
      if (!this.#members.has(name) && this.#members.size < MAX_MEMBERS)
        this.#members.set(name, { place: this.#members.size, sums: { ...NONE } });
      const { place, sums } = this.#members.get(name) ?? {};
      if (sums === undefined) continue;
      letters[place!] = LETTERS[verdict];
      const p = verdict === 'ABSTAIN' ? 0.5 : verdict === 'REJECT' ? confidence : 1 - confidence;
      sums.labelled += sign;
      sums.squares += sign * (p - Number(reject)) ** 2;
      if (isFinding) continue;
      sums[reject ? 'bad' : 'good'] += sign;
      if (verdict === 'REJECT') sums[reject ? 'caught' : 'refused'] += sign;
    }
    return Array.from(letters, (letter) => letter ?? '-').join('');
  }
}
