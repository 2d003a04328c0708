/** Signing a recovery plan, and putting a signed one into a store. */
import { equalBytes } from '../../common/bytes.ts';
import { PqError } from '../../common/errors.ts';
import type { Signer } from '../../crypto/identity.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { HEADER_CONTEXT, headerPreimage } from '../../protocol/blocks/block.ts';
import { encodeCommit } from '../../protocol/blocks/commit.ts';
import type { Validator } from '../../protocol/committee/members.ts';
import { entryDigest } from '../../protocol/proofs/certificate.ts';
import { recoveryEntry } from '../../protocol/proofs/recovery.ts';
import type { Store } from '../../store/store.ts';
import { Epochs } from '../history/epochs.ts';
import { type CheckedPlan, lastOrderedIndex, linkOf, namesOf, unsignedSurvivors } from './plan.ts';
import { aheadOfPlan, checkAsSurvivor, notAMember, type Survivor } from './survivor.ts';

export interface Signing {
  readonly publicKey: Uint8Array;
  /** Undefined for a member that has lost its data. */
  readonly survivor: Survivor | undefined;
  /** Lets a survivor sign that is too far behind to execute the plan's commits. */
  readonly isUnchecked?: boolean | undefined;
}

/** The member with this key, if it may sign the plan now. Throws `RECOVERY_…`. */
export async function checkSigning(
  plan: CheckedPlan,
  { publicKey, survivor, isUnchecked }: Signing,
): Promise<Validator> {
  const member = plan.committee.validators.find((each) => equalBytes(each.publicKey, publicKey));
  if (member === undefined) throw notAMember(plan.committee.epoch);
  const { name } = member;
  if (plan.survivors.includes(member)) {
    if (survivor === undefined) {
      const message = `The plan has a report of ${name}, and this home has no data. Sign in the home that wrote the report.`;
      throw new PqError('RECOVERY_OTHER_HOME', message, { name });
    }
    const isChecked = await checkAsSurvivor(survivor, plan);
    requireFirstSignature(plan, member);
    if (isChecked || isUnchecked === true) return member;
    const message = `This validator is at commit ${survivor.store.lastCommitIndex}, too far behind to check the plan's commit ${lastOrderedIndex(plan)}. If you trust the survivors that can check it, add --unchecked.`;
    throw new PqError('RECOVERY_UNCHECKED', message, { commit: survivor.store.lastCommitIndex });
  }
  if (survivor !== undefined) {
    const message = `The plan counts ${name} as lost, but this home has data/. If that is whole and nobody has signed yet, give its report to a new plan. Otherwise sign in a copy of the backup, and never start this home again.`;
    throw new PqError('RECOVERY_NOT_LOST', message, { name });
  }
  const waiting = unsignedSurvivors(plan);
  if (waiting.length === 0) return member;
  const message = `Only survivors can check the plan's history, so they sign first. These have not signed: ${namesOf(waiting)}.`;
  throw new PqError('RECOVERY_TOO_EARLY', message, { names: waiting.map((each) => each.name) });
}

/** A home signs one plan only. If two survivors could sign different ones, neither would ever be complete. */
function requireFirstSignature({ survivors: [first], signatures }: CheckedPlan, member: Validator): void {
  if (first === member || signatures.has(first!.name)) return;
  const message = `${first!.name} signs first, so that all survivors sign the same plan. Wait for the file with that signature.`;
  throw new PqError('RECOVERY_TOO_EARLY', message, { names: [first!.name] });
}

/** Call {@link checkSigning} before. Rejects with the errors of the signer. */
export function signPlan(kernels: Kernels, plan: CheckedPlan, member: Validator, signer: Signer): Promise<Uint8Array> {
  const entry = recoveryEntry(kernels, plan.commit, member.index, new Uint8Array(0));
  const header = { ...entry.fields, commitVotes: entry.commitVotes };
  return (
    signer.signHeader?.(headerPreimage(kernels, { ...entry, header })) ??
    signer.sign(entryDigest(kernels, entry), HEADER_CONTEXT)
  );
}

/**
 * Stores the end of the epoch, and the chain that leads to it. The validator continues from there at its next start. A second call changes
 * nothing. Throws `RECOVERY_UNSIGNED`, `RECOVERY_AHEAD`, and the codes of the store.
 */
export async function applyPlan(
  plan: CheckedPlan,
  store: Pick<Store, 'getMeta' | 'setMeta' | 'sync' | 'lastCommitIndex'>,
): Promise<void> {
  const [epochs, link] = [new Epochs(store), linkOf(plan)];
  const known = epochs.closing(plan.committee.epoch)?.commits[0];
  const isOther = known && !equalBytes(encodeCommit(known), encodeCommit(plan.commit));
  if (isOther ?? store.lastCommitIndex > lastOrderedIndex(plan)) throw aheadOfPlan(store);
  for (const [epoch, earlier] of plan.links.entries()) if (epochs.link(epoch) === undefined) epochs.close(earlier);
  epochs.close(link);
  await store.sync();
}
