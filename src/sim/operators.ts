/** The operators of a simulated network, who recover it from a disaster with the same steps as `pq recover`. */
import { equalBytes } from '../common/bytes.ts';
import { isPqError } from '../common/errors.ts';
import { applyPlan, checkSigning, signPlan } from '../node/disaster/agreement.ts';
import { type CheckedPlan, checkPlan, lastOrderedIndex, type Network, signedStake } from '../node/disaster/plan.ts';
import { makePlan, reportOf, type Survivor } from '../node/disaster/survivor.ts';
import type { Committee } from '../protocol/committee/committee.ts';
import { consentDigest, type Rotation, UPGRADE_CONTEXT } from '../protocol/committee/upgrade.ts';
import { MAX_VALIDATORS } from '../protocol/constants.ts';
import { isRecoveryCommit } from '../protocol/proofs/recovery.ts';
import { LastSigned } from '../store/last-signed.ts';
import { cheapSignature, cheapSigner } from './edges/signatures.ts';
import { Life } from './life.ts';
import type { Invariants } from './rules/invariants.ts';
import type { SimValidator } from './validator.ts';
import type { SimWorld } from './world.ts';

/** The processes of a disaster. All are down. */
export interface Disaster {
  readonly survivors: readonly SimValidator[];
  /** Each lost member with the process that has its new keys. Without one, it leaves. */
  readonly lost: readonly (readonly [old: SimValidator, successor: SimValidator | undefined])[];
}

export class Operators {
  readonly #world: SimWorld;
  readonly #invariants: Invariants;
  readonly #network: Network;

  constructor(world: SimWorld, invariants: Invariants) {
    const { kernels, genesis } = world;
    const verifier = kernels.createVerifier({ maxKeys: MAX_VALIDATORS });
    this.#world = world;
    this.#invariants = invariants;
    this.#network = { kernels, genesis, verify: (...check) => verifier.verify(...check) };
  }

  /** Returns false if the plan has only certified an upgrade, so that the next epoch needs a recovery too. */
  async recover(disaster: Disaster): Promise<boolean> {
    const { survivors, lost } = disaster;
    const { kernels, seats, counters, note } = this.#world;
    const homes = await Promise.all(survivors.map((each) => this.homeOf(each)));
    let plan = await this.#plan(homes, disaster);
    note(`operators end epoch ${plan.committee.epoch} after commit ${lastOrderedIndex(plan)}`);
    counters.recoveries += 1;
    const certified = (members: readonly SimValidator[]): number =>
      Math.max(...members.map(({ index }) => this.#invariants.certifiedAt(index)));
    if (certified(lost.map(([old]) => old)) > certified(survivors)) counters.lostCertificates += 1;
    this.#invariants.recovered(plan.committee.epoch, lastOrderedIndex(plan));
    const placeOf = (each: SimValidator): number => this.#authorOf(plan.committee, each);
    for (const signer of [...survivors.toSorted((a, b) => placeOf(a) - placeOf(b)), ...lost.map(([old]) => old)]) {
      const home = homes[survivors.indexOf(signer)];
      if (home === undefined && signedStake(plan) >= plan.committee.quorum) break;
      const { publicKey } = seats[signer.index]!;
      const isUnchecked = (home?.store.lastCommitIndex ?? 0) + 1 < (plan.history[0]?.commit.index ?? 0);
      const member = await checkSigning(plan, { publicKey, survivor: home, isUnchecked });
      const signature = await signPlan(kernels, plan, member, cheapSigner(kernels, publicKey));
      plan = await checkPlan(this.#network, {
        ...plan,
        signatures: new Map(plan.signatures).set(member.name, signature),
      });
    }
    const isDone = isRecoveryCommit(plan.commit);
    for (const { disk } of [...survivors, ...(isDone ? lost.flatMap(([, successor]) => successor ?? []) : [])]) {
      // The sync ends in virtual time, which stands still until this method returns.
      void applyPlan(plan, disk.openStore(new Life()));
    }
    return isDone;
  }

  /** Every survivor tries to plan, in a random order. Only those that have come furthest may succeed. Members without the state may have to leave. */
  async #plan(homes: readonly Survivor[], { lost }: Disaster): Promise<CheckedPlan> {
    const reports = await Promise.all(homes.map(reportOf));
    const leaving = lost.flatMap(([old, successor]) => (successor ? [] : `v${old.index}`));
    const changesFor = async (committee: Committee) => ({
      rotations: lost.flatMap(([old, successor]) =>
        successor && !leaving.includes(`v${old.index}`) ? this.rotation(committee, old, successor) : [],
      ),
      leaves: committee.validators.filter(({ name }) => leaving.includes(name)).map(({ index }) => index),
    });
    const { faults } = this.#world.streams;
    const first = faults.below(homes.length);
    for (let i = 0; ; i++) {
      try {
        return await checkPlan(this.#network, await makePlan(homes[(first + i) % homes.length]!, reports, changesFor));
      } catch (error) {
        if (i === homes.length * this.#world.settings.validators) throw error;
        if (isPqError(error, 'RECOVERY_NO_SNAPSHOT')) leaving.push(faults.pick(error.data.names as string[]));
        else if (!isPqError(error, 'RECOVERY_BEHIND')) throw error;
      }
    }
  }

  #authorOf({ validators }: Committee, { index }: SimValidator): number {
    return validators.findIndex(({ publicKey }) => equalBytes(publicKey, this.#world.seats[index]!.publicKey));
  }

  rotation(committee: Committee, old: SimValidator, successor: SimValidator): Rotation {
    const { kernels, seats } = this.#world;
    const place = { author: this.#authorOf(committee, old), ...seats[successor.index]! };
    const digest = consentDigest(kernels, committee, place);
    return { ...place, consent: cheapSignature(kernels, place.publicKey, digest, UPGRADE_CONTEXT) };
  }

  async homeOf({ index, disk, snapshots }: SimValidator): Promise<Survivor> {
    const life = new Life();
    const store = disk.openStore(life);
    const record = new LastSigned(store, await disk.openRecord(life)).read()!;
    return { ...this.#network, publicKey: this.#world.seats[index]!.publicKey, store, snapshots, record };
  }
}
