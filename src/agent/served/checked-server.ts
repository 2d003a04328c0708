/**
 * Gets scores from a server, and checks with rows of the sample in each call that the right model gave them.
 *
 * Four rows of a call come from the sample, or half of them if `batch` is below 8.
 *
 * If the server is down or fails the sample, the sample is tried at most once a second. After 30 seconds without an answer, or with only
 * the statuses 429 and 503, the sample must agree again.
 */
import { isPqError, PqError } from '../../common/errors.ts';
import type { Row } from '../../records/fields.ts';
import { type Calibration, calibrate } from '../calibration.ts';
import { ModelServer } from '../model-server.ts';
import { scoresAgree } from '../score-agreement.ts';
import { BODIES, type Protocol, probabilityIn, protocolFor, type Send, takesOneRecord } from './protocols.ts';
import { isTelling, type Known, type ServedField, type ServedSample } from './served-sample.ts';
import { type Caller, LOWER_BATCH, ServerCalls } from './server-calls.ts';
import type { ServedSettings } from './settings.ts';

/** The server's probability for a row, or the reason why it gave none. */
export type Result = number | PqError;

/** Rows of the sample in each call. A retrained model gives one in five rows the same score by chance, so one row is too few. */
const CONTROL_ROWS = 4;
/** The statuses with which servers refuse too many rows. */
const REFUSALS: readonly unknown[] = [400, 413, 422];

export class CheckedServer {
  readonly server: ModelServer;
  /** Records in one call. */
  readonly room: number;
  readonly #calls: ServerCalls;
  readonly #settings: ServedSettings;
  readonly #sample: ServedSample;
  readonly #calibration: Calibration;
  /** The rows of the sample that calls carry. */
  readonly #controls: readonly Known[];
  /** The half of them whose scores are nearest to 0.5. Scores near 0 and 1 agree by chance more often. */
  readonly #middling: readonly Known[];
  readonly #controlRows: number;
  #turn = 0;
  #middlingTurn = 0;
  #body: unknown;
  #protocol: Protocol;

  constructor(settings: ServedSettings, sample: ServedSample, calibration: Calibration) {
    this.server = new ModelServer(settings, 'The server');
    this.server.requireEncryption();
    this.#calls = new ServerCalls(this.server);
    this.#settings = settings;
    this.#sample = sample;
    this.#calibration = calibration;
    this.#controls = sample.known.filter(isTelling);
    const byDistance = this.#controls.toSorted((a, b) => Math.abs(a.p - 0.5) - Math.abs(b.p - 0.5));
    this.#middling = byDistance.slice(0, byDistance.length >> 1);
    this.#controlRows = Math.min(CONTROL_ROWS, settings.batch >> 1);
    this.room = settings.batch - this.#controlRows;
    this.#protocol = this.#newProtocol();
  }

  /** A new deployment may describe its inputs differently. */
  forgetDescription(): void {
    this.#protocol = this.#newProtocol();
  }

  /** Compares at most `room` rows of the sample. Throws `MODEL_SAMPLE`, `MODEL_ENDPOINT`, `MODEL_INPUT`, `Overload`. */
  async compare(known: readonly Known[], caller: Caller): Promise<void> {
    const send = this.#calls.senderFor(caller);
    try {
      await this.#compare(known, send);
    } catch (error) {
      if (!isPqError(error) || takesOneRecord(this.#body)) throw error;
      if (!this.#settings.mayTakeRecord) throw await this.#withBatchAdvice(error, known, send);
      this.#protocol = this.#newProtocol(BODIES.json);
      // If neither form works, the first error is the one that helps.
      await this.#compare(known, send).catch(async () => {
        this.forgetDescription();
        throw await this.#withBatchAdvice(error, known, send);
      });
    }
  }

  /** Adds advice to a refusal, if the server takes the smallest batch. */
  async #withBatchAdvice(error: PqError, known: readonly Known[], send: Send): Promise<PqError> {
    if (!REFUSALS.includes(error.data.status) || known.length === 1) return error;
    const refusal = await this.#compare(known.slice(0, 1), send).catch(() => error);
    const message = `${error.message} It takes 2 rows, but refused ${known.length + 1}: ${LOWER_BATCH}.`;
    return refusal ?? new PqError(error.code, message, error.data, error);
  }

  async #compare(known: readonly Known[], send: Send): Promise<void> {
    const rows = known.map(({ row }) => row);
    const isSingle = takesOneRecord(this.#body);
    // A server that is down then gets one call, and not one for each row.
    if (isSingle) await this.#askWith([], [this.#controlFor([])], send);
    const p = await (isSingle ? this.#askEach(rows, send) : this.#askWith(rows, [this.#controlFor(rows)], send));
    for (const [i, each] of known.entries()) this.#requireAgreement(each, p[i]!);
  }

  /** Scores at most `room` rows. Throws like {@link compare}, unless single rows are to blame. */
  async score(rows: readonly Row[], caller: Caller): Promise<Result[]> {
    const send = this.#calls.senderFor(caller);
    if (!takesOneRecord(this.#body)) return this.#scoreOrHalve(rows, send, false);
    const results = await this.#askEach(rows, send);
    await Promise.all(this.#controlsFor([]).map((control) => this.#askWith([], [control], send)));
    return results;
  }

  /** Halves a refused list until the rows to blame are found. `isWorking`: the server has just scored a row of the sample alone. */
  async #scoreOrHalve(rows: readonly Row[], send: Send, isWorking: boolean): Promise<Result[]> {
    const results = await this.#askWith(rows, this.#controlsFor(rows), send).catch(asRefusal);
    if (Array.isArray(results)) return results;
    if (!isWorking) await this.#askWith([], [this.#controlFor([])], send);
    if (rows.length === 1) return [results];
    const halves = [rows.slice(0, rows.length >> 1), rows.slice(rows.length >> 1)];
    return (await Promise.all(halves.map((half) => this.#scoreOrHalve(half, send, true)))).flat();
  }

  #askEach(rows: readonly Row[], send: Send): Promise<Result[]> {
    return Promise.all(rows.map((row) => this.#ask([row], send).then(([p]) => p!, asRefusal)));
  }

  /** The sample's rows come last, so that a lost or moved row shows. */
  async #askWith(rows: readonly Row[], controls: readonly Known[], send: Send): Promise<number[]> {
    const p = await this.#ask([...rows, ...controls.map(({ row }) => row)], send);
    for (const [i, control] of controls.entries()) this.#requireAgreement(control, p[rows.length + i]!);
    return p.slice(0, rows.length);
  }

  #controlsFor(rows: readonly Row[]): Known[] {
    const next = (): Known => this.#middling[this.#middlingTurn++ % this.#middling.length]!;
    return [...Array.from({ length: this.#controlRows - 1 }, next), this.#controlFor(rows)];
  }

  /** The rows take turns. But pandas guesses another type for a column of nothing but gaps, so a row that fills such columns goes first. */
  #controlFor(rows: readonly Row[]): Known {
    const empty = [...this.#sample.fields.keys()].filter((i) => rows.every((row) => row[i] === undefined));
    const next = (): Known => this.#controls[this.#turn++ % this.#controls.length]!;
    for (let tried = 0; tried < this.#controls.length; tried += 1) {
      const control = next();
      if (empty.every((i) => control.row[i] !== undefined)) return control;
    }
    return next();
  }

  async #ask(rows: readonly Row[], send: Send): Promise<number[]> {
    const { fields } = this.#sample;
    const typed = (row: Row): Row => row.map((value, i) => asSent(value, fields[i]!));
    const isPlain = fields.every(({ isBoolean, isAbsentEmpty }) => !isBoolean && !isAbsentEmpty);
    const results = await this.#protocol(isPlain ? rows : rows.map(typed), send);
    if (results.length !== rows.length)
      throw this.server.error(
        `gave ${results.length} results for ${rows.length} rows: check "protocol", "body" and "output"`,
      );
    return results.map((result) => probabilityIn(result, this.#settings.rejectClasses));
  }

  /** A sample may have calibrated or uncalibrated scores, so either counts. */
  #requireAgreement({ p: expected, line }: Known, given: Result): void {
    if (typeof given !== 'number') throw given;
    if (scoresAgree(given, expected) || scoresAgree(calibrate(this.#calibration, 'probability', given), expected))
      return;
    const advice =
      given > 0 && given < 1
        ? 'Another model may run there, or "output" may name the wrong class. Write a new sample for a new model'
        : 'It must give probabilities, not labels, and "output" must say where they are';
    const result = Number.isNaN(given) ? 'no probability' : Number(given.toPrecision(6));
    const cause = this.server.error(`gives ${result} for line ${line} of the sample, not ${expected}. ${advice}`);
    throw new PqError('MODEL_SAMPLE', cause.message, { ...cause.data, line }, cause);
  }

  #newProtocol(body = this.#settings.body): Protocol {
    const { tensor } = this.#settings;
    this.#body = body;
    return protocolFor({ fields: this.#sample.fields, tensor, body });
  }
}

function asSent(value: unknown, { isBoolean, isAbsentEmpty }: ServedField): unknown {
  if (value === undefined) return isAbsentEmpty ? '' : undefined;
  return isBoolean ? value === 1 : value;
}

/** Returns an error that a record may have caused, and throws any other. A record can also make a server drop the connection. */
function asRefusal(error: unknown): PqError {
  if (isPqError(error) && error.code !== 'MODEL_SAMPLE') return error;
  throw error;
}
