/**
 * A model that runs in a server of its own, such as MLflow. No file shows which model that is, so its sample stands for it. This folder has
 * its settings, its protocols and its calls.
 *
 * If the server is down or fails the sample, a reload reports a failure. It applies all other changes if this model is unchanged.
 */

import { decodeText } from '../../common/text.ts';
import { readBounded } from '../../disk/read-bounded.ts';
import { type Budget, failureText, OPERATOR } from '../../records/budget.ts';
import { FieldReader, type Row, type Unread } from '../../records/fields.ts';
import { hashOfJson } from '../../records/json-hash.ts';
import { ANY_KIND, type ProposalData } from '../../records/proposals.ts';
import { unknown } from '../assessment.ts';
import { type Calibration, calibrate } from '../calibration.ts';
import { samplePathOf } from '../card-paths.ts';
import { eachOfCard } from '../each-model.ts';
import { MAX_CARD_BYTES, SILENCE_IS_DOWN_MS } from '../limits.ts';
import type { Model } from '../model.ts';
import { brierOfCard, type Card, parseCard, parseModelJson, requireHash } from '../onnx/card.ts';
import type { LoadOptions } from '../onnx/load.ts';
import { type ReasonCard, reasonCardOf, requireWorded } from '../reasons/reason-card.ts';
import type { Sample } from '../sample.ts';
import { type Thresholds, thresholdsOfFile } from '../thresholds.ts';
import { CheckedServer, type Result } from './checked-server.ts';
import { isChangedBy } from './protocols.ts';
import { type Known, readServedSample, type ServedField, type ServedSample } from './served-sample.ts';
import { LOWER_BATCH, Overload, within } from './server-calls.ts';
import { type ServedSettings, settingsOf } from './settings.ts';

/** The least time between two comparisons of the sample, milliseconds. */
const RECHECK_MS = 1000;
/** Rows of the sample in one call. So few are answered within `SILENCE_IS_DOWN_MS` by any model that is fast enough to vote. */
const SAMPLE_CALL_ROWS = 32;
/** The signal of callers that cannot be closed. */
const NEVER = new AbortController().signal;

/** It votes only after its server has given Python's scores for the whole sample, and only until one of these scores changes. */
export class ServedModel implements Model {
  readonly name: string;
  readonly kind: string;
  /** @internal */
  readonly isKindless: boolean;
  /** Covers the file without the address, and the sample. So it stands for any server that gives these scores. */
  readonly sha256: string;
  readonly brier: number | undefined;
  readonly each: string | undefined;
  readonly thresholds: Thresholds | undefined;
  readonly reasonCard: ReasonCard;
  readonly sample: Sample;
  readonly reader: FieldReader;
  readonly reportsWork = true;
  readonly address: string;
  readonly #fields: readonly ServedField[];
  readonly #integers: ServedSettings['integers'];
  readonly #known: readonly Known[];
  readonly #calibration: Calibration;
  readonly #server: CheckedServer;
  /** True if the whole sample has agreed, and nothing has failed since. */
  #isTrusted = false;
  /** Why it is not trusted; undefined while that is only because the sample was not yet compared. */
  #failure: unknown;
  #comparing: Promise<void> | undefined;
  #comparedMs = Number.NEGATIVE_INFINITY;
  /** The start of the time in which no list was answered, although the server was asked. */
  #silentSinceMs: number | undefined;
  /** Why a record of the last list got no score. */
  #refusal: unknown;

  private constructor(file: string, card: Card, settings: ServedSettings, sample: ServedSample) {
    const { fields, known, required } = sample;
    const covered = { ...card, sha256: undefined, facts: { ...card.facts, url: undefined } };
    this.name = file;
    this.kind = card.kind ?? ANY_KIND;
    this.isKindless = card.kind === undefined;
    this.sha256 = hashOfJson('sha256', [covered, known.map(({ row, p }) => [row, p])]);
    requireHash(card, this.sha256, file);
    this.brier = brierOfCard(card);
    this.each = eachOfCard(card);
    this.thresholds = thresholdsOfFile(card.facts);
    this.reasonCard = reasonCardOf(card.facts);
    requireWorded(this.reasonCard, fields, settings.input);
    this.sample = { rows: known.length, required };
    this.reader = new FieldReader(fields, (row) => this.#unread(row), required);
    this.#fields = fields;
    this.#integers = settings.integers;
    this.#known = known;
    this.#calibration = card.calibration ?? { method: 'none' };
    this.#server = new CheckedServer(settings, sample, this.#calibration);
    this.address = settings.url;
  }

  /** Makes no call, so that a validator can start without the server. Throws `MODEL_CARD`, `MODEL_SAMPLE`, `MODEL_HASH`, `MODEL_ENDPOINT`. */
  static async open(file: string, { plainHttp }: Pick<LoadOptions, 'plainHttp'> = {}): Promise<ServedModel> {
    const card = parseCard(parseModelJson(decodeText(await readBounded(file, MAX_CARD_BYTES), file), file));
    const settings = { ...settingsOf(card), plainHttp };
    return new ServedModel(file, card, settings, await readServedSample(samplePathOf(file), settings));
  }

  get isDown(): boolean {
    return this.#failure !== undefined;
  }

  isServerOut(signal: AbortSignal): boolean {
    void this.wakeServer(signal);
    return this.isDown;
  }

  problem(): string | null {
    const error = this.#failure ?? this.#refusal;
    return error === undefined ? this.reader.problem() : failureText({ cause: 'error', error }, 0);
  }

  /** Compares the whole sample if that is due. A long silence may be load or a failure, and the comparison shows which. Never rejects. */
  async wakeServer(signal: AbortSignal, quotesServer = false): Promise<void> {
    const nowMs = performance.now();
    if (nowMs - (this.#silentSinceMs ?? nowMs) > SILENCE_IS_DOWN_MS) this.#isTrusted = false;
    if (!this.#isTrusted && nowMs - this.#comparedMs >= RECHECK_MS)
      this.#comparing ??= this.#compareSample(signal, quotesServer);
    await this.#comparing;
  }

  /** Throws `MODEL_ENDPOINT` or `MODEL_SAMPLE` unless the server gives the scores of the sample. The error quotes the server's reason. */
  async requireServer(): Promise<void> {
    await this.wakeServer(NEVER, true);
    if (this.isDown) throw this.#failure;
  }

  /** See {@link Model}. A record that the server refuses gets NaN. Throws like {@link requireServer}. */
  async score(items: readonly ProposalData[], deadlineMs: number, owner?: number): Promise<Float64Array | null> {
    return this.#calibrated(await this.outputs(items, deadlineMs, owner));
  }

  /** Like {@link score}, without the calibration. */
  async outputs(items: readonly ProposalData[], deadlineMs: number, owner = OPERATOR): Promise<Float64Array | null> {
    const untilMs = performance.now() + deadlineMs;
    const budget = { limitMs: deadlineMs, untilMs, owner, signal: NEVER, onFailure: () => undefined };
    const outputs = await this.#outputsInBudget(items, budget);
    if (outputs !== null && this.isDown) throw this.#failure;
    return outputs;
  }

  /** A late call is load, and casts no vote. Asking again about each record would only flood the server. */
  async scoreInBudget(items: readonly ProposalData[], budget: Budget): Promise<Float64Array | null> {
    return this.#calibrated(await this.#outputsInBudget(items, budget));
  }

  #calibrated(outputs: Float64Array | null): Float64Array | null {
    return outputs?.map((output) => calibrate(this.#calibration, 'probability', output)) ?? null;
  }

  #outputsInBudget(items: readonly ProposalData[], budget: Budget): Promise<Float64Array | null> {
    return this.reader.score(items, async (columns) => {
      const rows = columns.rows();
      const places = [...rows.keys()].filter((i) => this.#unread(rows[i]!) === null);
      const usable = places.map((i) => rows[i]!);
      const results = usable.length === 0 ? [] : await this.#resultsOf(usable, budget);
      if (results === null) return null;
      // A model that failed one comparison may have passed others by chance.
      if (usable.length > 0 && !this.#isTrusted) {
        if (!this.isDown) return null;
        budget.onFailure({ cause: 'error', error: this.#failure });
        return unknown(rows);
      }
      this.#noteRefusal(results, budget);
      const outputs = unknown(rows);
      for (const [i, result] of results.entries()) if (typeof result === 'number') outputs[places[i]!] = result;
      return outputs;
    });
  }

  #noteRefusal(results: readonly Result[], { onFailure }: Budget): void {
    const first = results.find((result) => typeof result !== 'number' || Number.isNaN(result));
    this.#refusal = typeof first === 'number' ? this.#server.server.error('gave no probability for a record') : first;
    if (first !== undefined) onFailure({ cause: 'error', error: this.#refusal });
  }

  /** Null if load kept the server from answering. The results count only if the model is still trusted afterwards. */
  async #resultsOf(rows: readonly Row[], budget: Budget): Promise<Result[] | null> {
    const { signal, untilMs, limitMs } = budget;
    const comparing = this.wakeServer(signal);
    // A server that has failed must not hold up the votes on other kinds for a whole window.
    const patienceMs = Math.min(this.isDown ? limitMs : Number.POSITIVE_INFINITY, untilMs - performance.now());
    if (!this.#isTrusted) await within(patienceMs, signal, () => comparing);
    if (!this.#isTrusted) return this.isDown ? [] : null;
    const startedMs = performance.now();
    try {
      const results = await within(untilMs - startedMs, signal, async (own) => {
        const caller = { ...budget, signal: own };
        return (
          await Promise.all(chunksOf(rows, this.#server.room).map((some) => this.#server.score(some, caller)))
        ).flat();
      });
      if (results !== null) this.#silentSinceMs = undefined;
      else if (!signal.aborted) this.#silentSinceMs ??= startedMs;
      return results;
    } catch (error) {
      if (!(error instanceof Overload)) return this.#distrust(error);
      if (error.cause !== undefined) this.#silentSinceMs ??= startedMs;
      return null;
    }
  }

  #distrust(error: unknown): [] {
    this.#isTrusted = false;
    this.#failure = error instanceof Overload ? (error.cause ?? this.#tooSlow()) : error;
    return [];
  }

  #tooSlow(): unknown {
    const advice = `If it is only slow, ${LOWER_BATCH}`;
    return this.#server.server.error(`did not score the sample within ${SILENCE_IS_DOWN_MS / 1000} s. ${advice}`);
  }

  async #compareSample(signal: AbortSignal, quotesServer: boolean): Promise<void> {
    this.#server.forgetDescription();
    try {
      for (const some of chunksOf(this.#known, Math.min(this.#server.room, SAMPLE_CALL_ROWS))) {
        const compare = (own: AbortSignal): Promise<void> =>
          this.#server.compare(some, { owner: OPERATOR, signal: own, needsReadyServer: true, quotesServer });
        if ((await within(SILENCE_IS_DOWN_MS, signal, compare)) === null) throw new Overload();
      }
      this.#isTrusted = true;
      this.#failure = undefined;
    } catch (error) {
      if (!signal.aborted) this.#distrust(error);
    }
    if (!signal.aborted) this.#comparedMs = performance.now();
    this.#silentSinceMs = undefined;
    this.#comparing = undefined;
  }

  #unread(row: Row): Unread | null {
    if (row.every((value) => value === undefined)) return this.#fields[0]!;
    for (const [i, field] of this.#fields.entries()) {
      if (field.isBoolean && ![0, 1, undefined].includes(row[i] as number))
        return { ...field, problem: 'must be true or false' };
      const type = this.#integers.get(field.path);
      if (type !== undefined && isChangedBy(type, row[i]))
        return { ...field, problem: `must be a whole number that fits ${type}, as the model's "integers" say` };
    }
    return null;
  }
}

function chunksOf<Item>(items: readonly Item[], size: number): Item[][] {
  return Array.from({ length: Math.ceil(items.length / size) }, (_, i) => items.slice(i * size, (i + 1) * size));
}
