/** A recovery plan in words, for operators who compare it before they sign. */
import {
  type CheckedPlan,
  isComplete,
  lastOrderedIndex,
  namesOf,
  signedStake,
  unsignedSurvivors,
} from '../../node/disaster/plan.ts';
import { shortKey } from '../../node/drive/upgrades.ts';
import { isRecoveryCommit } from '../../protocol/proofs/recovery.ts';

const ONLY_AN_UPGRADE =
  'The validators had just approved a change of the committee, so this plan only completes that change. Afterwards, start the survivors. If they lack a quorum, recover the next epoch too, with new consents.';

export function describePlan(plan: CheckedPlan): string[] {
  const { id, committee, commit, reports, members } = plan;
  const changes = committee.validators.map(({ name, publicKey }) => {
    const report = reports.find((each) => each.name === name);
    const next = members.validators.find((each) => each.name === name);
    const past = report === undefined ? 'has lost its data' : `has commit ${report.commit}`;
    if (next === undefined) return `  ${name} ${past}, and leaves`;
    const key = shortKey(next.publicKey);
    return `  ${name} ${past}${key === shortKey(publicKey) ? '' : `, and gets the new key ${key}`}`;
  });
  return [
    `Plan ${id} ends epoch ${committee.epoch} after commit ${lastOrderedIndex(plan)}.`,
    ...changes,
    ...(isRecoveryCommit(commit) ? [] : [ONLY_AN_UPGRADE]),
    describeSignatures(plan),
  ];
}

function describeSignatures(plan: CheckedPlan): string {
  const { committee, signatures } = plan;
  const signers = namesOf(committee.validators.filter(({ name }) => signatures.has(name))) || 'nobody';
  const next = isComplete(plan)
    ? 'Everybody can now run pq recover apply.'
    : `The next to sign is ${unsignedSurvivors(plan)[0]?.name ?? 'a lost member'}.`;
  return `Signed by ${signers}: ${signedStake(plan)} of the ${committee.quorum} stake that it needs. ${next}`;
}
