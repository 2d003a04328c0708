/** Changes one bit or byte in one file of a validator's archive, and watches what its clients see before and after. */
import { equalBytes } from '../common/bytes.ts';
import { isPqError, PqError } from '../common/errors.ts';
import { Verifier } from '../protocol/proofs/verifier.ts';
import { LOCAL_CLIENT } from '../qzmq/shares.ts';
import { BAD_ORIGIN, GOOD_ORIGIN } from './edges/models.ts';
import { listedBy } from './rules/archive-rules.ts';
import type { Invariants } from './rules/invariants.ts';
import type { Stage } from './stage.ts';
import type { SimValidator } from './validator.ts';
import type { SimWorld } from './world.ts';

/** Every kind of file that an archive has between two syncs. */
export const ARCHIVE_FILES = {
  segment: /\.segment$/,
  open: /\.open$/,
  bodies: /\.bodies$/,
  seal: /\.seal$/,
  certificates: /\.certificates$/,
  leaves: /^leaves$/,
  state: /^state/,
  ids: /^ids-/,
  keys: /^keys-/,
  approved: /^approved-/,
} as const;

export interface DamageSettings {
  readonly file: keyof typeof ARCHIVE_FILES;
  /** `unread`: while it runs, and no client calls until it must have repaired the file. */
  readonly when: 'running' | 'unread' | 'stopped' | 'crashed';
  /** A whole byte changes. No checksum can correct that, and the name of a client may be lost. */
  readonly isByte?: boolean;
}

/** The times of the play. The first records are deleted before the damage, and the later ones outlive the run. */
export const DAMAGE_KEEP_MS = 100_000;
export const DAMAGE_PLAY_MS = 190_000;
/** A later switch of the rules would change which segments are sealed and deleted between two calls. */
export const DAMAGE_SWITCHES_UNTIL_MS = 5_000;
const [LATER_MS, DAMAGE_MS, REPAIRED_MS, LAST_MS] = [110_000, 130_000, 160_000, 180_000];
const RECORDS = { first: 14, later: 18, everyMs: 150 };
/** Milliseconds after the damage at which clients call. */
const CALLS_MS = [1, 60, 300, 2_000];
const UNAVAILABLE = /^(?:ARCHIVE_DAMAGED|NODE_STARTING)$/;

type Service = NonNullable<SimValidator['node']>['service'];

interface Sent {
  readonly record: { readonly kind: string; readonly key: string; readonly data: { readonly origin: string } };
  readonly id: string;
  readonly accepted: boolean;
}

export class DamagePlay {
  readonly #world: SimWorld;
  readonly #stage: Stage;
  readonly #invariants: Invariants;
  readonly #settings: DamageSettings;
  readonly #victim: SimValidator;
  readonly #sent: Sent[] = [];
  /** The victim's answers before the damage, by question. */
  readonly #answers = new Map<string, string>();
  #damaged: { readonly file: string; readonly bit: number; readonly bytes: Uint8Array } | undefined;
  #isNoticed = false;

  constructor(world: SimWorld, stage: Stage, invariants: Invariants, settings: DamageSettings) {
    this.#world = world;
    this.#stage = stage;
    this.#invariants = invariants;
    this.#settings = settings;
    this.#victim = stage.validators[stage.random.below(world.settings.validators)]!;
  }

  schedule(): void {
    const [stage, { when }] = [this.#stage, this.#settings];
    const at = (ms: number, work: () => Promise<void> | void): void =>
      stage.at(ms, () => void (async () => work())().catch((error: unknown) => this.#fail(`failed with ${error}`)));
    for (let i = 0; i < RECORDS.first; i++) at(100 + i * RECORDS.everyMs, () => this.#send(`first ${i}`));
    for (let i = 0; i < RECORDS.later; i++) at(LATER_MS + i * RECORDS.everyMs, () => this.#send(`later ${i}`));
    at(DAMAGE_MS - 2_000, () => this.#ask('before'));
    if (when === 'stopped') at(DAMAGE_MS - 500, () => stage.restart(this.#victim, 500));
    if (when === 'crashed') at(DAMAGE_MS - 500, () => stage.crash(this.#victim, 'power', 500));
    at(when === 'stopped' || when === 'crashed' ? DAMAGE_MS - 100 : DAMAGE_MS, () => this.#flip());
    for (const ms of when === 'unread' ? [] : CALLS_MS) at(DAMAGE_MS + ms, () => this.#call('damaged'));
    at(REPAIRED_MS, () => this.#checkFile());
    at(REPAIRED_MS + 1, () => this.#call('repaired'));
    at(LAST_MS, () => this.#ask('repaired'));
  }

  async #send(key: string): Promise<void> {
    const { random, honest } = this.#stage;
    const record = { kind: 'loan', key, data: { origin: random.chance(0.25) ? BAD_ORIGIN : GOOD_ORIGIN } };
    const { service } = (random.chance(0.7) ? this.#victim : random.pick(honest)).node!;
    const caller = { ...LOCAL_CLIENT, ...(!this.#settings.isByte && { client: `teller-${random.below(3)}` }) };
    const { id, accepted } = await service.records.propose(record, { timeout: 5_000 }, caller);
    this.#sent.push({ record, id, accepted });
  }

  #flip(): void {
    const { archive } = this.#victim.disk;
    const { random } = this.#stage;
    const matching = (pattern: RegExp): string[] =>
      archive.names().filter((name) => pattern.test(name) && archive.size(name) > 0);
    const files = matching(ARCHIVE_FILES[this.#settings.file]);
    // The last commit may just have ended a segment, and then there is no open file.
    const file = random.pick(files.length > 0 ? files : matching(ARCHIVE_FILES.segment));
    const bit = random.below(8 * archive.size(file));
    for (let i = 0; i < (this.#settings.isByte ? 8 : 1); i++) archive.flip(file, bit ^ i);
    this.#damaged = { file, bit, bytes: this.#bytesOf(file, archive.size(file))! };
    this.#world.counters.damagedFiles += 1;
    this.#world.note(`bit ${bit} of ${file} changes at v${this.#victim.index}`);
    this.#victim.onStep = (code) => {
      this.#isNoticed ||= code === 'ARCHIVE_DAMAGED';
    };
  }

  /** A lone validator cannot repair everything, but must then say what it wants. */
  #checkFile(): void {
    const { file, bytes } = this.#damaged!;
    const wanted = this.#victim.node!.status().history!.wanted!;
    const now = this.#bytesOf(file, bytes.length);
    const isRepaired = now === undefined || !equalBytes(now, bytes);
    // A sync may write the state again before anybody reads it.
    if (!this.#isNoticed && !(isRepaired && this.#settings.file === 'state')) this.#fail('has not noticed the damage');
    if (wanted.length === 0 && !isRepaired) this.#fail('has not repaired the file');
    if (wanted.length > 0 && !this.#isAlone) this.#fail(`still wants ${JSON.stringify(wanted)}`);
  }

  async #call(phase: 'damaged' | 'repaired'): Promise<void> {
    await Promise.all([this.#ask(phase), this.#repeat(phase)]);
  }

  /** Every answer is the one from before the damage, or says that the node cannot answer. */
  async #ask(phase: 'before' | 'damaged' | 'repaired'): Promise<void> {
    const service = this.#victim.node?.service;
    if (service === undefined) return;
    const unanswered: string[] = [];
    const asked = this.#questions(service).map(async ([name, ask]) => {
      const answer = await answerOf(ask);
      if (phase === 'before') this.#answers.set(name, answer);
      if (UNAVAILABLE.test(answer)) unanswered.push(name);
      else if (answer !== this.#answers.get(name))
        this.#fail(`answers ${name} with ${answer}, not ${this.#answers.get(name)}`);
    });
    await Promise.all(asked);
    // One bit is in one record at most.
    const rows = unanswered.filter((name) => name.startsWith('id '));
    const isTooMuch = phase === 'repaired' && this.#isAlone ? rows.length > 1 : unanswered.length > 0;
    if (phase !== 'damaged' && isTooMuch) this.#fail(`does not answer ${unanswered.join()}`);
  }

  #questions(service: Service): (readonly [string, () => Promise<unknown>])[] {
    const { kernels, genesis } = this.#world;
    // After a crash, the newest decisions must become final again.
    const timeout = 500;
    const proved = async (id: string, sealed: boolean): Promise<unknown> => {
      const verifier = new Verifier(kernels, genesis);
      const { proof } = await service.records.get(id, { proof: true, sealed, timeout });
      await verifier.follow(service.epochs.chainFrom(0));
      return proof && (await verifier.verifyProof(proof, id)).decision;
    };
    const ids = new Set(this.#sent.map(({ id }) => id));
    const listed = async (): Promise<unknown> => {
      await service.freshness.catchUp();
      const warning = service.freshness.require('this list is whole');
      if (warning !== undefined) throw new PqError('NODE_STARTING', warning);
      return listedBy(service, { kind: 'loan' }).filter(({ id }) => ids.has(id));
    };
    return [
      ...this.#sent.flatMap(({ id, record: { kind, key } }) => [
        [`id ${key}`, () => service.records.get(id, { votes: true, timeout })] as const,
        [`key ${key}`, () => service.records.get({ kind, key }, { timeout })] as const,
        [`proof ${key}`, () => proved(id, false)] as const,
        [`sealed ${key}`, () => proved(id, true)] as const,
      ]),
      ['list', listed],
      ['checkpoint', () => service.checkpoints.of('1-50')],
    ];
  }

  /** A repeated call gets its first proposal, and no other record gets an approved key. */
  async #repeat(phase: 'damaged' | 'repaired'): Promise<void> {
    const records = this.#victim.node?.service.records;
    const repeats = this.#sent.map(async ({ record, id, accepted }) => {
      const isKept = this.#answers.get(`id ${record.key}`) !== 'PROPOSAL_UNKNOWN';
      if (records === undefined || !(accepted || isKept)) return;
      const expected = isKept ? JSON.stringify(id) : 'KEY_TAKEN';
      const rival = { ...record, data: { ...record.data, isRival: true } };
      for (const [sent, right] of [[record, expected] as const, ...(accepted ? [[rival, 'KEY_TAKEN'] as const] : [])]) {
        const answer = await answerOf(() => records.submit(sent));
        const isExcused = UNAVAILABLE.test(answer) && (phase === 'damaged' || this.#isAlone);
        if (answer !== right && !isExcused) this.#fail(`takes ${JSON.stringify(sent)} as ${answer}, not ${right}`);
      }
    });
    await Promise.all(repeats);
  }

  get #isAlone(): boolean {
    return this.#world.settings.validators === 1;
  }

  #bytesOf(file: string, length: number): Uint8Array | undefined {
    const bytes = new Uint8Array(length);
    return this.#victim.disk.archive.read(file, 0, bytes) ? bytes : undefined;
  }

  #fail(what: string): void {
    const { file, bit } = this.#damaged ?? {};
    this.#invariants.fail('SIM_DAMAGE', { validator: this.#victim.index, file, bit, when: this.#settings.when, what });
  }
}

/** The answer as text, or the code of the error. */
async function answerOf(ask: () => Promise<unknown>): Promise<string> {
  try {
    return JSON.stringify(await ask()) ?? 'nothing';
  } catch (error) {
    if (isPqError(error)) return error.code;
    throw error;
  }
}
