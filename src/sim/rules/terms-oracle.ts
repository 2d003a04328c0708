/** A second implementation of amendments. It follows the approved parts, and knows the terms of each epoch. */

import type { Amendment } from '../../app/amendment.ts';
import type { SharedModelSpec } from '../../app/learning/model-spec.ts';
import { toHex } from '../../common/bytes.ts';
import { parseJson } from '../../common/json.ts';
import { createApplication } from '../../node/drive/applications.ts';
import { type AmendmentPart, hashesIn } from '../../protocol/committee/amendment-parts.ts';
import type { KeysOf } from '../../protocol/conflict-keys.ts';
import { DEFAULT_RECORD_BYTES } from '../../protocol/constants.ts';
import type {} from '../../protocol/types.ts';
import { LEARNED } from '../pupils.ts';
import type { SimWorld } from '../world.ts';

export interface ExpectedTerms {
  readonly firstEpoch: number;
  /** Infinite for ever. */
  readonly keepMs: number;
  /** Records up to this commit time were due under earlier terms. */
  readonly deletedUpToMs: number;
  readonly maxRecordBytes: number;
  readonly models: readonly SharedModelSpec[];
}

export class TermsOracle {
  readonly #world: SimWorld;
  readonly #all: ExpectedTerms[];
  /** The text of each approved part, by its hash. */
  readonly #pieces = new Map<string, string>();

  constructor(world: SimWorld) {
    const { keepBodiesMs, maxRecordBytes = DEFAULT_RECORD_BYTES, learns } = world.settings;
    const keepMs = keepBodiesMs ?? Number.POSITIVE_INFINITY;
    const deletedUpToMs = Number.NEGATIVE_INFINITY;
    this.#world = world;
    this.#all = [{ firstEpoch: 0, keepMs, deletedUpToMs, maxRecordBytes, models: learns ? [LEARNED] : [] }];
  }

  get newest(): ExpectedTerms {
    return this.#all.at(-1)!;
  }

  of(epoch: number): ExpectedTerms {
    return this.#all.findLast(({ firstEpoch }) => firstEpoch <= epoch)!;
  }

  /** The bodies of records must be kept after the returned commit time. */
  dueAt(nowMs: number): number {
    return Math.max(nowMs - this.newest.keepMs, this.newest.deletedUpToMs);
  }

  /** The conflict keys under the terms of an epoch; undefined for the first terms. */
  keysOf(epoch: number): KeysOf | undefined {
    const { firstEpoch, models } = this.of(epoch);
    if (firstEpoch === 0) return undefined;
    const { genesis, kernels } = this.#world;
    const { learning: _, ...others } = Object(genesis.application.state);
    const state = { ...others, ...(models.length > 0 && { learning: { models } }) };
    return createApplication({ ...genesis, application: { ...genesis.application, state } }, kernels).keysOf;
  }

  /** Returns false if honest validators should have rejected the part. */
  approved(part: AmendmentPart, epoch: number, timeMs: number): boolean {
    const own = toHex(this.#world.kernels.sha3_256(part.bytes));
    const hashes = hashesIn(part).map(toHex);
    this.#pieces.set(own, Buffer.from(part.bytes).toString());
    if (!hashes.includes(own)) return false;
    if (!part.isLast) return true;
    if (!hashes.every((hash) => this.#pieces.has(hash))) return false;
    const text = hashes.map((hash) => this.#pieces.get(hash)).join('');
    if (!text.startsWith('{')) return false;
    const before = this.newest;
    const amendment = parseJson(text) as Amendment;
    const { keepBodiesMs = before.keepMs, maxRecordBytes = before.maxRecordBytes } = amendment;
    const { addModels = [], retireModels = [] } = amendment;
    const keepMs = keepBodiesMs ?? Number.POSITIVE_INFINITY;
    const used = this.#all.flatMap(({ models }) => models.map(({ name }) => name));
    const models = [...before.models.filter(({ name }) => !retireModels.includes(name)), ...addModels];
    this.#all.push({ firstEpoch: epoch + 1, keepMs, deletedUpToMs: this.dueAt(timeMs), maxRecordBytes, models });
    this.#world.counters.amendments += 1;
    const isNameUsed = addModels.some(({ name }) => used.includes(name));
    return keepMs >= this.#all[0]!.keepMs && maxRecordBytes >= before.maxRecordBytes && !isNameUsed;
  }
}
