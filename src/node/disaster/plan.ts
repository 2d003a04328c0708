/**
 * The recovery from a disaster, in which too much stake has lost its data for the network to agree on new keys. Survivors report how far
 * they have come, one of them makes a plan, and a quorum of operators signs it offline. docs/recovery.md has the procedure.
 *
 * This file has the plan, and the rules that anybody can check without a store.
 *
 * A recovery ends an epoch with an ordinary closing certificate, so verifiers and signers need no second kind of proof.
 */

import { equalBytes, toHex } from '../../common/bytes.ts';
import { PqError } from '../../common/errors.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { HEADER_CONTEXT } from '../../protocol/blocks/block.ts';
import { commitDigest } from '../../protocol/blocks/commit.ts';
import { type Committee, committeeHash, committeeOf } from '../../protocol/committee/committee.ts';
import { type Genesis, PARAMETER_NAMES } from '../../protocol/committee/genesis.ts';
import type { Members, Validator } from '../../protocol/committee/members.ts';
import { entryDigest, type VerifySignature } from '../../protocol/proofs/certificate.ts';
import { type EpochLink, verifyEpochLink } from '../../protocol/proofs/epoch-chain.ts';
import { isRecoveryCommit, recoveryEntry } from '../../protocol/proofs/recovery.ts';
import type { CertificateEntry, Commit } from '../../protocol/types.ts';

const ID_BYTES = 16;

/** A survivor's position. It needs no signature, because each survivor compares the plan with its own store before it signs. */
export interface SurvivorReport {
  readonly chainId: Uint8Array;
  readonly name: string;
  /** The newest epoch that it knows of. */
  readonly epoch: number;
  /** The newest commit that it has executed. It has signed for no later one. */
  readonly commit: number;
  /** The place of its last block. */
  readonly signedEpoch: number;
  readonly signedRound: number;
}

export interface RecoveryPlan {
  /** The chain of epochs up to the one that the plan ends. */
  readonly links: readonly EpochLink[];
  readonly reports: readonly SurvivorReport[];
  /** The newest commits with their encoded blocks. Survivors that lack them execute them to check the plan. */
  readonly history: readonly { readonly commit: Commit; readonly blocks: readonly Uint8Array[] }[];
  /** The last commit of the epoch, and the members that it names. */
  readonly commit: Commit;
  readonly members: Members;
  /** The operators' signatures, by the name of their member. */
  readonly signatures: ReadonlyMap<string, Uint8Array>;
}

export interface Network {
  readonly kernels: Kernels;
  readonly genesis: Genesis;
  readonly verify: VerifySignature;
}

/** A plan that has passed {@link checkPlan}. */
export interface CheckedPlan extends RecoveryPlan {
  /** The first half of the commit's digest in hex, which covers the history and the next members. */
  readonly id: string;
  /** The same for the commits that have ended the earlier epochs. */
  readonly earlierIds: readonly string[];
  /** The committees by epoch. The last one is `committee`, whose epoch the plan ends. */
  readonly committees: readonly Committee[];
  readonly committee: Committee;
  readonly survivors: readonly Validator[];
  readonly lost: readonly Validator[];
  /** The valid signatures, ascending by author. */
  readonly entries: readonly CertificateEntry[];
}

export function stakeOf(members: readonly Pick<Validator, 'stake'>[]): number {
  return members.reduce((sum, { stake }) => sum + stake, 0);
}

export function namesOf(members: readonly Pick<Validator, 'name'>[]): string {
  return members.map(({ name }) => name).join(', ');
}

/** The newest commit that the validators have made. */
export function lastOrderedIndex({ commit }: Pick<RecoveryPlan, 'commit'>): number {
  return isRecoveryCommit(commit) ? commit.index - 1 : commit.index;
}

/** Checks all of a plan but the execution of its commits. Throws `RECOVERY_…`, and the codes of a wrong chain of epochs. */
export async function checkPlan(network: Network, plan: RecoveryPlan): Promise<CheckedPlan> {
  const { kernels, genesis, verify } = network;
  const committees = [committeeOf(kernels, genesis)];
  requireChain(committees[0]!, plan.commit, 'The plan');
  for (const link of plan.links) committees.push(await verifyEpochLink(kernels, committees.at(-1)!, link, verify));
  const committee = committees.at(-1)!;
  const { commit, members } = plan;
  const isLast = !equalBytes(commit.nextCommitteeHash, commit.committeeHash) && commit.index > committee.origin.index;
  if (commit.epoch !== committee.epoch || !equalBytes(commit.committeeHash, committee.hash) || !isLast)
    throw invalidPlan('its commit does not end its epoch');
  if (!equalBytes(commit.nextCommitteeHash, committeeHash(kernels, members)))
    throw invalidPlan('its commit names other members');
  const sides = checkReports(committee, plan.reports, lastOrderedIndex(plan));
  if (isRecoveryCommit(commit)) checkMembers(committee, sides.lost, members);
  const idOf = (last: Commit): string => toHex(commitDigest(kernels, last).subarray(0, ID_BYTES));
  const ids = { id: idOf(commit), earlierIds: plan.links.map(({ certificate }) => idOf(certificate.commits[0]!)) };
  return { ...plan, ...sides, ...ids, committees, committee, entries: await entriesOf(network, committee, plan) };
}

/**
 * Divides the committee into survivors and lost members. Every certificate has a survivor's signature unless the lost stake is a quorum. So
 * no certificate is newer than `lastIndex`, if no report is.
 */
export function checkReports(
  committee: Committee,
  reports: readonly SurvivorReport[],
  lastIndex: number,
): Pick<CheckedPlan, 'survivors' | 'lost'> {
  const { validators, epoch, quorum, requiredVotes, total } = committee;
  for (const [i, report] of reports.entries()) {
    const { name, commit } = report;
    requireChain(committee, report, `The report of ${name}`);
    if (commit > lastIndex || report.epoch > epoch) {
      const message = `${name} has come further: to commit ${commit} and epoch ${report.epoch}, not only to commit ${lastIndex} and epoch ${epoch}. Make the plan in the home of ${name}.`;
      throw new PqError('RECOVERY_BEHIND', message, { name, commit, lastIndex });
    }
    if (reports.findIndex((other) => other.name === name) < i || !validators.some((each) => each.name === name)) {
      const message = `Give one report for each surviving member of epoch ${epoch}. ${name} has two, or is no member.`;
      throw new PqError('RECOVERY_REPORT', message, { name });
    }
  }
  const survivors = validators.filter(({ name }) => reports.some((report) => report.name === name));
  const lost = validators.filter((each) => !survivors.includes(each));
  if (stakeOf(survivors) >= requiredVotes) {
    const message = `The survivors have ${stakeOf(survivors)} of ${total} stake, so they can agree on new keys for the others. Run pq recover cancel at each survivor, start them, and use pq keys rotate.`;
    throw new PqError('RECOVERY_NOT_NEEDED', message, { stake: stakeOf(survivors), requiredVotes });
  }
  if (stakeOf(lost) >= quorum) {
    const message = `${namesOf(lost)} have no report, and together they are a quorum. They may have certified decisions that no survivor knows, so the chain cannot continue safely. Add the report of every member that has its data.`;
    throw new PqError('RECOVERY_QUORUM_LOST', message, { stake: stakeOf(lost), quorum });
  }
  return { survivors, lost };
}

/** A recovery gives each lost member new keys or removes it. It may remove survivors too, and changes nothing else. */
export function checkMembers(committee: Committee, lost: readonly Validator[], members: Members): void {
  const hasKeyOf = (old: Validator, next: Validator): boolean => equalBytes(old.publicKey, next.publicKey);
  const unchanged = lost.filter((old) => members.validators.some((next) => hasKeyOf(old, next)));
  if (unchanged.length > 0) {
    const message = `Nothing is said about ${namesOf(unchanged)}. Add the report of a member that has its data. For any other, give --rotate or --leave.`;
    throw new PqError('RECOVERY_INCOMPLETE', message, { names: unchanged.map(({ name }) => name) });
  }
  const staying = committee.validators.filter(({ name }) => members.validators.some((next) => next.name === name));
  for (const [i, next] of members.validators.entries()) {
    const old = staying[i];
    if (old?.name !== next.name || old.stake !== next.stake) throw invalidPlan('it changes a place or a stake');
    const isSame = (['publicKey', 'ed25519Key', 'gateKey'] as const).every((key) => equalBytes(old[key], next[key]));
    if (isSame || lost.includes(old)) continue;
    const message = `${old.name} has a report, so it keeps its keys. It can get new ones after the recovery.`;
    throw new PqError('RECOVERY_REPORT', message, { name: old.name });
  }
  const parameters = parametersFor(committee, staying.length);
  if (PARAMETER_NAMES.some((name) => parameters[name] !== members.parameters[name]))
    throw invalidPlan('it changes a parameter');
}

/** The parameters stay, but a round has no more leaders than there are members. */
export function parametersFor({ parameters }: Committee, size: number): Members['parameters'] {
  return { ...parameters, leadersPerRound: Math.min(parameters.leadersPerRound, size) };
}

/** Throws `RECOVERY_KEYS_LOST` if a plan can never be complete, because these lost members cannot sign it. */
export function requireSigners({ committee, lost }: CheckedPlan, withoutKeys: readonly string[]): void {
  const unable = lost.filter(({ name }) => withoutKeys.includes(name));
  if (committee.total - stakeOf(unable) >= committee.quorum) return;
  const message = `This plan could never get the signatures of a quorum, because the backups of these members lack their present keys: ${namesOf(unable)}. They must repeat pq keys rotate with a newer backup.`;
  throw new PqError('RECOVERY_KEYS_LOST', message, { names: unable.map(({ name }) => name) });
}

/** The survivors whose signatures are missing. */
export function unsignedSurvivors({ survivors, signatures }: CheckedPlan): Validator[] {
  return survivors.filter(({ name }) => !signatures.has(name));
}

export function signedStake({ committee, signatures }: CheckedPlan): number {
  return stakeOf(committee.validators.filter(({ name }) => signatures.has(name)));
}

export function isComplete(plan: CheckedPlan): boolean {
  return signedStake(plan) >= plan.committee.quorum && unsignedSurvivors(plan).length === 0;
}

/** The end of the epoch, as a signed plan proves it. Throws `RECOVERY_UNSIGNED`. */
export function linkOf(plan: CheckedPlan): EpochLink {
  const { committee, commit, entries, members, signatures } = plan;
  if (isComplete(plan)) return { certificate: { commits: [commit], entries }, members };
  const missing = committee.validators.filter(({ name }) => !signatures.has(name));
  const message = `The plan needs the signatures of all survivors, and of ${committee.quorum} stake in all. It has ${signedStake(plan)}. These have not signed: ${namesOf(missing)}.`;
  throw new PqError('RECOVERY_UNSIGNED', message, { stake: signedStake(plan), quorum: committee.quorum });
}

export function invalidPlan(reason: string): PqError {
  return new PqError('RECOVERY_PLAN', `Do not use this plan: ${reason}. Make it again with pq recover plan.`, {});
}

function requireChain(committee: Committee, { chainId }: Pick<Commit, 'chainId'>, what: string): void {
  if (equalBytes(chainId, committee.chainId)) return;
  throw new PqError('RECOVERY_CHAIN', `${what} belongs to another network than this home: check the file.`, {});
}

async function entriesOf(
  { kernels, verify }: Network,
  { validators }: Committee,
  { commit, signatures }: RecoveryPlan,
): Promise<CertificateEntry[]> {
  const entries: CertificateEntry[] = [];
  for (const [name, signature] of signatures) {
    const signer = validators.find((each) => each.name === name);
    const entry = signer && recoveryEntry(kernels, commit, signer.index, signature);
    if (!entry || !(await verify(signer.publicKey, entryDigest(kernels, entry), HEADER_CONTEXT, signature)))
      throw invalidPlan(`the signature of ${name} does not fit it`);
    entries.push(entry);
  }
  return entries.sort((a, b) => a.fields.author - b.fields.author);
}
