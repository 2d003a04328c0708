/** The places of a model's card, in the order in which they count, and the place of its sample. */
import { existsSync } from 'node:fs';
import { basename, dirname, extname, join } from 'node:path';

/** `<file>.json`, and `<file without extension>.json`. */
export function cardPathsOf(file: string): string[] {
  return [`${file}.json`, join(dirname(file), `${basename(file, extname(file))}.json`)];
}

/** For a file that has not been read, so that only its name tells whether it is ONNX. */
export function likelyCardPathsOf(file: string): string[] {
  return extname(file) === '.onnx' ? onnxCardPathsOf(file) : cardPathsOf(file);
}

/** An ONNX model also takes `model.json`, unless that is the card of a `model.onnx` beside it. */
export function onnxCardPathsOf(file: string): string[] {
  const folder = dirname(file);
  return [...cardPathsOf(file), ...(existsSync(join(folder, 'model.onnx')) ? [] : [join(folder, 'model.json')])];
}

export function samplePathOf(file: string): string {
  return `${file}.sample.csv`;
}
