/**
 * The one state of missing history. Whatever the archive should have and lacks is wanted, whether the node never had it or a file has lost it.
 * It stays wanted until it is restored, until the operator's retention passes it, or until the operator gives it up.
 *
 * A validator checks up to 400 decisions a second for damage. A sealed segment or a record can come from one member, or from several whose
 * copies are damaged in different places. The kinds and models of decisions must come from members with more than a third of the stake.
 * Until then, a vote names no model, and shows the confidence of its whole block.
 *
 * With `keepDecisions`, a validator stops asking for old decisions that all other members have deleted.
 */
import type { WantedHistory } from '../../client/messages.ts';
import { type Range, RangeSet } from './ranges.ts';

export type Want = WantedHistory['what'];

/** The names for people. */
const NAMES: Readonly<Record<Want, string>> = {
  decisions: 'decisions',
  records: 'records',
  details: 'kinds and models',
  proofs: 'proofs',
  keys: 'approved keys',
  index: 'index',
};
export const WANTS = Object.keys(NAMES) as Want[];
/** Ranges that a message names. */
const NAMED_RANGES = 6;
/** Ranges of one kind in the status. Further ones are joined with the last. */
const LISTED_RANGES = 16;
/** Ranges of records, details or proofs. Further ones are joined with the last, because a repair looks at each row anyway. */
const MAX_RANGES = 1024;

/** The part of the archive's state that says what is missing. */
export interface StoredWants {
  /** Commits whose decisions count as deleted. Release 0.1.0-c also put those here that its peers did not deliver. */
  readonly skipped: readonly Range[];
  /** Commits whose entries are still to be copied from the block log. */
  readonly copying: readonly Range[];
  /** Absent in the state of release 0.1.0-c. */
  readonly wants?: Readonly<Record<Want | 'givenUp' | 'unkept' | 'older', readonly Range[]>> & {
    readonly acceptsLostKeys: boolean;
    readonly lost?: readonly Range[];
  };
}

export class Wanted implements Record<Want, RangeSet> {
  /** No file has their rows, or the rows are damaged. */
  readonly decisions: RangeSet;
  /** The bodies of some records are missing before their time. */
  readonly records: RangeSet;
  /** Some facts that no seal covers are missing: kinds, models, logits, or the end of a file. */
  readonly details: RangeSet;
  /** Some decisions have neither a seal nor a certificate. */
  readonly proofs: RangeSet;
  /** Keys that were approved in these commits may be missing. */
  readonly keys: RangeSet;
  /** Some of their rows are not in the indexes. */
  readonly index: RangeSet;

  /** The retention has passed these decisions, or the operator has given them up. */
  readonly deleted: RangeSet;
  /** The operator has given up the records, details and proofs that these commits lack. */
  readonly givenUp: RangeSet;
  /** Wanted decisions that the block log has. */
  readonly copying: RangeSet;
  /** Wanted decisions that this node has had. */
  readonly lost: RangeSet;
  /** Wanted decisions that members with f + 1 stake have deleted, or all members if they are {@link lost}. New records and reviews do not wait for them. */
  readonly unkept: RangeSet;
  /** Deleted decisions that only the block log of an older release has dropped. They are fetched if a member has them. */
  readonly older: RangeSet;
  /** True from the operator's command until the node has ended its search for {@link keys}. */
  acceptsLostKeys: boolean;

  constructor(stored: StoredWants | undefined) {
    const { wants } = stored ?? {};
    this.decisions = new RangeSet(wants?.decisions);
    this.records = new RangeSet(wants?.records);
    this.details = new RangeSet(wants?.details);
    this.proofs = new RangeSet(wants?.proofs);
    this.keys = new RangeSet(wants?.keys);
    this.index = new RangeSet(wants?.index);
    this.deleted = new RangeSet(stored?.skipped);
    this.givenUp = new RangeSet(wants?.givenUp);
    this.copying = new RangeSet(stored?.copying);
    this.lost = new RangeSet(wants?.lost);
    this.unkept = new RangeSet(wants?.unkept);
    this.older = new RangeSet(wants?.older);
    this.acceptsLostKeys = wants?.acceptsLostKeys ?? false;
  }

  /** `index`: the commits that the indexes' files lack. */
  stored(index: readonly Range[]): StoredWants {
    const { decisions, records, details, proofs, keys, givenUp, unkept, older, acceptsLostKeys } = this;
    const wants = {
      ...{ decisions: decisions.ranges, records: records.ranges, details: details.ranges, proofs: proofs.ranges },
      ...{ keys: keys.ranges, index, givenUp: givenUp.ranges, unkept: unkept.ranges, older: older.ranges },
      acceptsLostKeys,
      lost: this.lost.ranges,
    };
    return { skipped: this.deleted.ranges, copying: this.copying.ranges, wants };
  }

  /** Everything that is wanted. The keys and the index of wanted decisions come with these, and are left out. */
  get list(): WantedHistory[] {
    return WANTS.flatMap((what) => {
      const { ranges } = this[what];
      const own = what === 'keys' || what === 'index' ? this.decisions.outside(ranges) : ranges;
      return atMost(own, LISTED_RANGES).map(({ first, last }) => ({ what, first, last }));
    });
  }

  /** Returns the commits that were not wanted before. Deleted and given up commits are left out, but keys are kept for ever. */
  add(what: Want, range: Range): Range[] {
    const isPartOfRows = what === 'records' || what === 'details' || what === 'proofs';
    const kept = what === 'keys' ? [range] : this.deleted.outside([range]);
    const added = this[what].outside(isPartOfRows ? this.givenUp.outside(kept) : kept);
    if (added.length === 0) return added;
    this[what].add(...added);
    if (isPartOfRows) this[what].add(...atMost(this[what].ranges, MAX_RANGES).slice(-1));
    if (what === 'keys') this.acceptsLostKeys = false;
    return added;
  }

  /** Notes that whole rows of these commits are in a file now. */
  restored(range: Range): void {
    for (const set of [this.decisions, this.deleted, this.copying, this.lost, this.unkept, this.older])
      set.remove(range);
  }

  /** Notes that the decisions of these commits count as deleted. Their keys stay wanted. */
  delete(range: Range): void {
    this.restored(range);
    for (const set of [this.records, this.details, this.proofs, this.index, this.givenUp]) set.remove(range);
    this.deleted.add(range);
  }

  /** Stops wanting what these commits lack now, except approved keys. */
  giveUp(range: Range): void {
    for (const lost of this.decisions.within(range)) {
      // The index may lead to a damaged row that has an approved key.
      for (const each of this.unkept.outside([lost])) this.add('keys', each);
      this.delete(lost);
      // Its intact rows stay readable.
      this.index.add(lost);
    }
    for (const set of [this.records, this.details, this.proofs]) {
      this.givenUp.add(...set.within(range));
      set.remove(range);
    }
  }
}

/** For example "the decisions of commits 1 to 10, the records of commit 12". */
export function wantedText(list: readonly WantedHistory[]): string {
  const named = list.slice(0, NAMED_RANGES).map(({ what, ...range }) => `the ${NAMES[what]} of ${commitsText(range)}`);
  return [...named, ...(list.length > NAMED_RANGES ? ['and more'] : [])].join(', ');
}

/** A sentence about new records; empty if these do not depend on what is wanted. */
export function refusalText(list: readonly WantedHistory[]): string {
  const isAffected = list.some(({ what }) => what === 'decisions' || what === 'keys' || what === 'index');
  return isAffected ? ' While they are missing, it may refuse every new record that has a key.' : '';
}

export function commitsText({ first, last }: Range): string {
  return first === last ? `commit ${first}` : `commits ${first} to ${last}`;
}

function atMost(ranges: readonly Range[], count: number): readonly Range[] {
  if (ranges.length <= count) return ranges;
  return [...ranges.slice(0, count - 1), { first: ranges[count - 1]!.first, last: ranges.at(-1)!.last }];
}
