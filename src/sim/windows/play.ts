/**
 * Everything that users do around windows: clients send and repeat cards, members publish and correct labels, operators add windows, and
 * the last member lies. This folder may import what the rest of the simulator may.
 */
import { LABELS_KIND, labelsDigest, labelsRecord } from '../../app/labels-format.ts';
import { type JsonRecord, recordProposal, SALT_BYTES, saltIn } from '../../app/record-format.ts';
import { toHex } from '../../common/bytes.ts';
import { isPqError } from '../../common/errors.ts';
import { LABELS_CONTEXT } from '../../member/labels/published.ts';
import type { ArchivedDecision } from '../../node/archive/archived-decision.ts';
import { encodeProposal } from '../../protocol/blocks/proposal.ts';
import type { Proposal } from '../../protocol/types.ts';
import type { NodeService } from '../../service/service.ts';
import { cheapSignature } from '../edges/signatures.ts';
import type { PlayParts } from '../reviews/play.ts';
import type { Settings } from '../settings.ts';
import type { SimValidator } from '../validator.ts';
import { START_MS } from '../world.ts';
import { windowSets } from './files.ts';
import { nameOfRecord } from './naive-count.ts';
import { CUSTOMERS, TERMINALS, WindowRules } from './window-rules.ts';

/** Milliseconds between two turns of the liar and of the checks. */
const TURN_MS = 400;
/** Windows read a final commit in a timer of their own. */
const READ_MS = 5;
/** A client gives up on a process that does not answer for so long. */
const PATIENCE_MS = 8_000;
/** Damaged windows are deleted so long before the faults end. */
const REPAIR_MS = 200;
const HOUR_MS = 3_600_000;
/** The votes of all processes on a card: it is approved, is rejected, or expires. */
const VOTES = ['aaaaa', 'aaaaa', 'rrrrr', '-----'];

export class WindowPlay {
  readonly #rules: WindowRules;
  readonly #parts: PlayParts;
  /** The process that runs each member now. */
  readonly #members: readonly SimValidator[];
  readonly #liar: SimValidator;

  constructor(parts: PlayParts, members: readonly SimValidator[]) {
    this.#parts = parts;
    this.#members = members;
    this.#rules = new WindowRules(parts.world, parts.invariants);
    this.#liar = members.at(-1)!;
    this.#liar.reviewVoter ??= (honest) => ({ ...honest, problemOf: () => null });
    for (const validator of parts.stage.validators) validator.windows = windowSets(false);
  }

  /** Call it before the validators start. */
  schedule({ cards, isDamaged }: NonNullable<Settings['windows']>): void {
    const { world, stage } = this.#parts;
    const random = world.streams.callers;
    const { hostileMs } = world.settings;
    for (let serial = 0; serial < cards; serial++) {
      const [card, salt, atMs] = [this.#card(serial), this.#salt(), random.below(0.8 * hostileMs)];
      for (const laterMs of [0, random.below(30), random.below(hostileMs - atMs)].slice(0, 1 + random.below(3)))
        stage.at(atMs + laterMs, () => this.#send(card, salt));
    }
    for (const validator of stage.validators) {
      stage.at(random.below(hostileMs), () => {
        validator.windows = windowSets(true);
        validator.life.do(() => void validator.node?.service.windows.configure(validator.windows));
      });
    }
    if (isDamaged) this.#damage(random.pick(this.#members.slice(0, -1)), random.between(0.3, 0.8) * hostileMs);
    for (const member of this.#members.keys()) void this.#publish(member);
    stage.every(TURN_MS, () => {
      this.#lie();
      this.checkSoon();
    });
  }

  /** Checks the known values of each validator, once it has had the time to read its newest commit. */
  checkSoon(): void {
    this.#eachHonest((validator, name) => {
      const commit = validator.node?.service.archive.finalCommit;
      this.#parts.world.clock.after(READ_MS, () => {
        if (validator.node?.service.archive.finalCommit === commit) this.#rules.checkKnown(validator, name);
      });
    });
  }

  /** See {@link WindowRules.checkAll}. */
  checkAll(): void {
    this.#eachHonest((validator, name) => this.#rules.checkAll(validator, name));
  }

  /** Changes one bit in a file of a validator's windows. Its operator deletes their folder later, as the error advises. */
  #damage(victim: SimValidator, atMs: number): void {
    const { world, stage } = this.#parts;
    const random = world.streams.callers;
    stage.at(atMs, () => {
      const files = victim.windowFiles;
      const names = files?.names().filter((name) => files.size(name) > 0) ?? [];
      if (files === undefined || names.length === 0) return;
      const name = random.pick(names);
      files.flip(name, random.below(8 * files.size(name)));
      victim.hasDamagedWindows = true;
      world.counters.damagedFiles += 1;
    });
    stage.at(world.settings.hostileMs - REPAIR_MS, () => {
      stage.crash(victim, 'kill', REPAIR_MS / 2);
      victim.deleteWindows();
    });
  }

  #eachHonest(work: (validator: SimValidator, name: string) => void): void {
    for (const [member, validator] of this.#members.slice(0, -1).entries()) work(validator, this.#nameOf(member));
  }

  #nameOf(member: number): string {
    return this.#parts.world.committee.validators[member]!.name;
  }

  /** Some cards lack a field, and some have a time that cannot be used. */
  #card(serial: number): JsonRecord {
    const random = this.#parts.world.streams.callers;
    const stated = new Date(random.chance(0.05) ? START_MS + HOUR_MS : START_MS - random.below(HOUR_MS)).toISOString();
    const data = {
      ...{ serial, votes: random.pick(VOTES), time: random.chance(0.05) ? 'yesterday' : stated },
      ...(random.chance(0.9) && { customer: `c${random.below(CUSTOMERS)}` }),
      ...(random.chance(0.9) && { amount: random.below(500) }),
      terminal: `t${random.below(TERMINALS)}`,
    };
    // Neighbours are rivals for one key.
    return { kind: 'card', ...(random.chance(0.7) && { key: `card ${serial >> 1}` }), data };
  }

  #salt(): Uint8Array {
    return Uint8Array.from({ length: SALT_BYTES }, () => this.#parts.world.streams.callers.below(256));
  }

  /** A card with a key gets a new salt each time. */
  #send(card: JsonRecord, keptSalt: Uint8Array): void {
    const { world, callers } = this.#parts;
    const salt = card.key === undefined ? keptSalt : this.#salt();
    const options = { salt, expiryMs: callers.nextExpiryMs(), reconsider: true, timeout: 0 };
    this.#rules.sent.set(nameOfRecord(card, salt, options.expiryMs), card);
    void this.#call(world.streams.callers.pick(this.#members), ({ records }) => records.propose(card, options));
  }

  /** One member labels decided records at random, one call after the other. So it often corrects itself. */
  async #publish(member: number): Promise<void> {
    const { world } = this.#parts;
    const random = world.streams.callers;
    const confirmed = new Map<string, boolean>();
    if (this.#members[member] !== this.#liar) this.#rules.confirmed.set(this.#nameOf(member), confirmed);
    for (;;) {
      await new Promise<void>((resolve) => world.clock.after(random.between(100, 700), resolve));
      if (!world.isHostile) return;
      const at = this.#members[member]!;
      const judged = decisionsOf(at).filter(({ kind }) => kind === 'card' || kind === 'loan');
      if (judged.length === 0) continue;
      const labels = Array.from({ length: 1 + random.below(5) }, () => {
        const decision = random.pick(judged);
        const name = nameOfRecord(decision.record()!, saltIn(decision.proposal()!.proposal));
        confirmed.delete(name);
        return { name, which: toHex(decision.decided.id), reject: random.chance(0.6) };
      }).filter(({ name }, i, all) => all.findIndex((other) => other.name === name) === i);
      const results = await this.#call(at, (service) =>
        service.labels.reportMany(labels, { by: '', publish: true }, false),
      );
      for (const [i, result] of results?.entries() ?? []) {
        if (!('published' in result) || result.published.length === 0) continue;
        confirmed.set(labels[i]!.name, labels[i]!.reject);
        world.counters.labels += 1;
      }
    }
  }

  /** The liar repeats proposals of others with another expiry, forges labels, and gives its own any order and any id. */
  #lie(): void {
    const { world, callers } = this.#parts;
    const random = world.streams.byzantine;
    const held = decisionsOf(this.#liar).filter(({ kind }) => kind === 'card' || kind === LABELS_KIND);
    if (held.length === 0) return;
    const expiryMs = callers.nextExpiryMs();
    const ids = [...Array.from({ length: 5 }, () => random.pick(held).decided.id), new Uint8Array(32)];
    const content = {
      member: this.#nameOf(random.chance(0.5) ? this.#members.length - 1 : 0),
      order: random.pick([0, expiryMs]),
      labels: ids.map((id) => ({ id, reject: random.chance(0.5) })),
    };
    const signedWith = (signature: Uint8Array): Proposal =>
      recordProposal(world.kernels, labelsRecord(content, signature), new Uint8Array(SALT_BYTES), expiryMs);
    const digest = labelsDigest(world.committee.chainId, signedWith(new Uint8Array(0)), content);
    const copied = random.pick(held);
    const copy = { ...copied.proposal()!.proposal, expiryMs };
    this.#rules.sent.set(nameOfRecord(copied.record()!, saltIn(copy), expiryMs), copied.record()!);
    const lies = [
      copy,
      signedWith(cheapSignature(world.kernels, world.seats[this.#liar.index]!.publicKey, digest, LABELS_CONTEXT)),
    ];
    void this.#call(this.#liar, ({ proposals }) => proposals.submit(lies.map((lie) => encodeProposal(lie))));
  }

  /** Resolves with undefined if the node is down, refuses the call, or dies before it answers. */
  #call<Result>(at: SimValidator, send: (service: NodeService) => Promise<Result>): Promise<Result | undefined> {
    const { world, invariants } = this.#parts;
    const { node, life } = at;
    if (node === null) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      world.clock.after(PATIENCE_MS, () => resolve(undefined));
      const refused = (error: unknown): void => {
        if (!isPqError(error)) invariants.fail('SIM_CALL_FAILED', { validator: at.index, error: String(error) });
        resolve(undefined);
      };
      life.do(() => void send(node.service).then((result) => life.ended || resolve(result), refused));
    });
  }
}

/** The final decisions whose records a process can read now. */
function decisionsOf({ node }: SimValidator): ArchivedDecision[] {
  const archive = node?.service.archive;
  const found: ArchivedDecision[] = [];
  try {
    for (const decision of archive?.after({ commit: 0, position: 0 }, archive.finalCommit) ?? [])
      if (decision.record() !== undefined) found.push(decision);
  } catch (error) {
    if (!isPqError(error)) throw error;
  }
  return found;
}
