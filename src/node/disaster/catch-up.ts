/** Works out whether every member can reach the last commit after a recovery. Signatures cannot be taken back, so this comes before them. */
import { equalBytes } from '../../common/bytes.ts';
import { PqError } from '../../common/errors.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import type { Validator } from '../../protocol/committee/members.ts';
import { namesOf, type SurvivorReport, stakeOf } from './plan.ts';

export interface Positions {
  /** The committee of each epoch, up to the one that the plan ends. */
  readonly committees: readonly Pick<Committee, 'validators' | 'origin'>[];
  readonly next: Pick<Committee, 'validators' | 'validity'>;
  readonly reports: readonly Pick<SurvivorReport, 'name' | 'commit'>[];
  /** The commits in the log of the survivor that makes the plan. */
  readonly firstCommitIndex: number;
  readonly lastCommitIndex: number;
}

/**
 * A member takes commits only from a peer whose key was in the committee of their epoch. If it cannot, it needs equal snapshots from f + 1
 * stake. Throws `RECOVERY_NO_SNAPSHOT`.
 */
export function requireCatchUp({ committees, next, reports, firstCommitIndex, lastCommitIndex }: Positions): void {
  const commitOf = ({ name }: Validator): number => reports.find((report) => report.name === name)?.commit ?? 0;
  const holders = next.validators.filter((each) => commitOf(each) === lastCommitIndex);
  const isServed = ({ validators }: Positions['committees'][number]): boolean =>
    validators.some((old) => holders.some(({ publicKey }) => equalBytes(publicKey, old.publicKey)));
  const canReplay = (member: Validator): boolean => {
    const epoch = committees.findLastIndex(({ origin }) => origin.index <= commitOf(member));
    return commitOf(member) + 1 >= firstCommitIndex && committees.slice(epoch).every(isServed);
  };
  for (let count = -1; holders.length > count;) {
    count = holders.length;
    holders.push(...next.validators.filter((each) => !holders.includes(each) && canReplay(each)));
  }
  if (stakeOf(holders) >= next.validity) return;
  const others = next.validators.filter((each) => !holders.includes(each));
  const advice =
    holders.length === 0
      ? 'Keep a survivor that has the last commit.'
      : `Keep ${namesOf(holders)}, and add --leave for one of the others at a time, until the plan is accepted. These can join again afterwards.`;
  const message = `${namesOf(others)} would need a snapshot, and too little stake could offer one. ${advice}`;
  throw new PqError('RECOVERY_NO_SNAPSHOT', message, { names: others.map(({ name }) => name) });
}
