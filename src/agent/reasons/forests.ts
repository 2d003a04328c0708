/** The part of the members' forests in the reasons of a vote. */
import { highestOf, meanRarity, rarityLimits, scaledRarity } from '../pooling/rarity.ts';
import { scaledToVote } from '../thresholds.ts';
import type { Grounds, Score } from './grounds.ts';

/** Only the forests with the highest rarities give fields. Each costs a run of TreeSHAP. */
const MAX_EXPLAINED = 4;

const HELD = {
  alone:
    'The forests may not reject this record, because the rejection rests on so few other members that all of them could lie.',
  guard:
    'The forests may not reject this record, because the rejection rests on a forest that alone rejects too many recent records.',
} as const;

/** A rarity of 500 means that one in 500 of this validator's good records scores as high. */
export interface ForestReasons {
  /** The mean of the members' rarities, and its two limits. */
  readonly rarity: number;
  readonly approveBelow: number;
  readonly rejectAbove: number;
  /** True if the forests' score is above that of the models. The fields of the explanation are then those of the forests. */
  readonly isLeading: boolean;
  readonly members: readonly {
    readonly member: string;
    /** True for this validator's forest. */
    readonly isOwn: boolean;
    readonly sha256: string;
    readonly rarity: number;
  }[];
}

/** Undefined if the forests gave no score. `leading`: the forests that give the fields, each weighted by its rarity. */
export function explainForests(
  { p, thresholds }: Grounds,
  forests: NonNullable<Grounds['forests']>,
  notes: Set<string>,
):
  | { readonly reasons: ForestReasons; readonly leading: Pick<Score, 'key' | 'name' | 'weight'>[] | undefined }
  | undefined {
  const { rarities, held, problem, members } = forests;
  if (problem !== undefined) notes.add(problem);
  if (held !== undefined) notes.add(HELD[held]);
  if (rarities === undefined) return undefined;
  const [rarity, { approveBelow, rejectAbove }] = [meanRarity(rarities), rarityLimits(forests)];
  const isLeading = p === null || scaledRarity(rarity, { approveBelow, rejectAbove }) > scaledToVote(p, thresholds);
  const leading = highestOf(rarities, [...rarities.keys()], MAX_EXPLAINED).map((place) => ({
    key: members[place]!.key,
    name: `forest of ${members[place]!.member}`,
    weight: rarities[place]!,
  }));
  const shown = members.map(({ key: _, ...member }, place) => ({ ...member, rarity: rarities[place]! }));
  return {
    reasons: { rarity, approveBelow, rejectAbove, isLeading, members: shown },
    leading: isLeading ? leading : undefined,
  };
}
