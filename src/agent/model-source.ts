/** The files and the card that a model was made of. With copies of them, a validator can open the model again after it was replaced. */

import { hashOfJson } from '../records/json-hash.ts';
import type { Model } from './model.ts';
import type { Card } from './onnx/card.ts';

export interface ModelSource {
  /** The path of the model's file, or a function that gives its content as JSON. */
  readonly file: string | (() => Uint8Array);
  /** The other files that the model has read, relative to the folder of its file. */
  readonly besides?: readonly string[];
  /** The card, unless it is part of the file. */
  readonly card?: Card | undefined;
  /** True if nobody wrote this card. */
  readonly isCardInferred?: boolean;
  /** The operators of an ONNX graph. The operator has allowed them. */
  readonly operators?: readonly string[];
}

const keys = new WeakMap<Model, { readonly sha256: string; readonly key: string }>();

/** Identifies a model together with its card and the fields that its sample requires: 32 hex digits. */
export function modelKeyOf(model: Model): string {
  const { sha256 } = model;
  const known = keys.get(model);
  if (known?.sha256 === sha256) return known.key;
  const key = keyOfParts(keyPartsOf(model, model.source?.card));
  keys.set(model, { sha256, key });
  return key;
}

/** The value behind a model's key. */
export function keyPartsOf(
  { sha256, kind, thresholds, sample }: Pick<Model, 'sha256' | 'kind' | 'thresholds' | 'sample'>,
  card: Card | undefined,
): unknown[] {
  return [sha256, kind, thresholds, card, ...(sample?.required ?? [])];
}

export function keyOfParts(parts: readonly unknown[]): string {
  return hashOfJson('sha256', parts).slice(0, 32);
}
