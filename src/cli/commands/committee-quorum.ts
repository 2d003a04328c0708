/** Compares the stake that signs with the present and the next quorum, before a change of the committee is proposed. It also checks that new keys can catch up. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '../../client/client.ts';
import type { NodeStatus } from '../../client/messages.ts';
import { equalBytes } from '../../common/bytes.ts';
import { PqError, UsageError } from '../../common/errors.ts';
import { loadKernels } from '../../kernels/load.ts';
import { namesOf, stakeOf } from '../../node/disaster/plan.ts';
import { type Committee, committeeAfter } from '../../protocol/committee/committee.ts';
import type { Members, Validator } from '../../protocol/committee/members.ts';

/** How long members that have only just started are awaited, and the time between two looks. Milliseconds. */
const SETTLE_MS = 3_000;
const LOOK_MS = 200;

/** A lack of signing stake. */
export interface Shortfall {
  readonly error: PqError;
  /** `never`: nothing can be decided now. `with flag`: the network would pause. `yes`: it pauses as each change of keys makes it do. */
  readonly mayPropose: 'never' | 'with flag' | 'yes';
}

/** The shortfall as the node sees it; undefined if there is none. */
export async function shortfallAt(
  client: Pick<Client, 'status'>,
  committee: Committee,
  next: Members,
  isInPlace: boolean,
): Promise<Shortfall | undefined> {
  for (let waitedMs = 0; ; waitedMs += LOOK_MS) {
    const status = await client.status();
    const shortfall = shortfallOf(status, committee, next, isInPlace);
    if (shortfall === undefined || shortfall.mayPropose === 'yes' || waitedMs >= SETTLE_MS) return shortfall;
    await delay(LOOK_MS);
  }
}

/** New keys begin without history. They trust a snapshot only from members with a third of the stake, and otherwise need all blocks. */
export function lackOfHistory(status: NodeStatus, committee: Committee, next: Members): PqError | null {
  const first = status.history?.blocksFrom ?? 1;
  if (first <= 1 || !next.validators.some((member) => isNewTo(committee, member))) return null;
  // An absent member may need a snapshot itself.
  const signing = signingNames(status);
  const sources = stakeOf(next.validators.filter((member) => !isNewTo(committee, member) && signing.has(member.name)));
  if (sources >= committeeAfter(loadKernels(), committee, next, committee.origin).validity) return null;
  const message = `After this change, the members that sign now and keep their keys have under a third of the stake. That is too little to supply a snapshot, and this node keeps blocks only from commit ${first}. If the new keys cannot catch up, the network stops for good. Bring absent members back first, or give the new keys less stake until they are ready. If another member keeps all blocks, you can propose through its node.`;
  return new PqError('CONFIG_RETENTION', message, { first });
}

function signingNames(status: NodeStatus): Set<string> {
  return new Set(status.signers.map((index) => status.members[index]!.name));
}

export function absentNames(status: NodeStatus): string[] {
  const signing = signingNames(status);
  return status.members.flatMap(({ name }) => (signing.has(name) ? [] : name));
}

function isNewTo({ validators }: Committee, { publicKey }: Validator): boolean {
  return !validators.some((each) => equalBytes(each.publicKey, publicKey));
}

/** `isInPlace`: the new keys wait in their member's home, so a running validator takes them by itself. */
export function shortfallOf(
  status: NodeStatus,
  committee: Committee,
  next: Members,
  isInPlace = false,
): Shortfall | undefined {
  const signing = signingNames(status);
  const absent = committee.validators.filter(({ name }) => !signing.has(name));
  const stakeNow = committee.total - stakeOf(absent);
  if (stakeNow < committee.quorum) {
    const message = `Too little stake signs to decide anything: ${stakeNow} of ${committee.total}, and a quorum is ${committee.quorum}. This node sees no signatures of ${namesOf(absent)}, and pq status says why. Bring them back. If their data is lost, see pq recover in docs/recovery.md.`;
    return { error: new PqError('NODE_NO_QUORUM', message, { missing: namesOf(absent) }), mayPropose: 'never' };
  }
  const missing = next.validators.filter(
    (member) => (!isInPlace && isNewTo(committee, member)) || !signing.has(member.name),
  );
  const { total, quorum } = committeeAfter(loadKernels(), committee, next, committee.origin);
  const stake = total - stakeOf(missing);
  if (stake >= quorum) return undefined;
  const who = missing.map(
    (member) => `${member.name} (${isNewTo(committee, member) ? 'its new keys must be started' : 'does not sign'})`,
  );
  const text = `After this change, ${stake} of ${total} stake signs, and a quorum is ${quorum}. Nothing is decided until more members sign. Missing: ${who.join(', ')}.`;
  // Some committees need a certain member for every quorum. They have no way to replace its keys without a pause.
  const staysAsItIs = ({ name, stake }: Validator): boolean =>
    committee.validators.some((each) => each.name === name && each.stake === stake);
  const isOnlyNewKeys = next.validators.length === committee.size && next.validators.every(staysAsItIs);
  const isUnavoidable =
    isOnlyNewKeys && total - stakeOf(missing.filter((member) => isNewTo(committee, member))) < quorum;
  const message =
    isUnavoidable && missing.every((member) => isNewTo(committee, member))
      ? text
      : `${text} To accept the pause, propose with --allow-pause.`;
  const error = new UsageError('COMMITTEE_PAUSE', message, { missing: namesOf(missing) });
  return { error, mayPropose: message === text ? 'yes' : 'with flag' };
}
