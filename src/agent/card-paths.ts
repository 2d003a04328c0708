/** The places of a model's files: its graph in a folder, its cards in the order in which they count, its tokenizer and its sample. */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { basename, dirname, extname, join, resolve } from 'node:path';

/** The files that Hugging Face keeps with a text model. */
export const HUB_FILES = {
  tokenizer: 'tokenizer.json',
  tokenizerConfig: 'tokenizer_config.json',
  config: 'config.json',
};

export const isFolder = (path: string): boolean => existsSync(path) && statSync(path).isDirectory();

/** The ONNX files of a folder and of its `onnx/`. None if the path is no folder that can be listed. */
export function onnxFilesIn(path: string): string[] {
  try {
    const folders = [path, join(path, 'onnx')].filter(isFolder);
    return folders.flatMap((folder) =>
      readdirSync(folder)
        .filter((name) => /^[^.].*\.onnx$/.test(name))
        .map((name) => join(folder, name)),
    );
  } catch {
    return [];
  }
}

/** A folder stands for its `model.onnx`, or else for its only ONNX file. Any other path stays as it is. */
export function modelFileOf(path: string): string {
  const files = onnxFilesIn(path);
  return files.find((file) => basename(file) === 'model.onnx' || files.length === 1) ?? path;
}

/** The folder with a file of a text model, relative to that of its graph. Hubs keep graphs in `onnx/`, and the other files above it. */
export function hubPlaceOf(file: string, name: string): '.' | '..' {
  const folder = dirname(resolve(file));
  return basename(folder) === 'onnx' && !existsSync(join(folder, name)) ? '..' : '.';
}

/** The files that a model usually reads besides its own, whether they exist or not. */
export function likelyCompanionsOf(file: string): string[] {
  const pathOf = (name: string): string => join(dirname(file), hubPlaceOf(file, name), name);
  const isText = extname(file) === '.onnx' && existsSync(pathOf(HUB_FILES.tokenizer));
  const ofText = isText ? Object.values(HUB_FILES).map(pathOf) : [];
  return [...likelyCardPathsOf(file), samplePathOf(file), `${file}.data`, `${file}_data`, ...ofText];
}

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
  const general = existsSync(join(folder, 'model.onnx')) ? [] : [join(folder, 'model.json')];
  return [...cardPathsOf(file), ...general, ...placesAbove(file).flatMap(cardPathsOf)];
}

export function samplePathOf(file: string): string {
  const beside = `${file}.sample.csv`;
  return [beside, ...placesAbove(file).map((above) => `${above}.sample.csv`)].find(existsSync) ?? beside;
}

/** A graph in `onnx/` also finds its card and its sample one folder up, unless these belong to a graph there. */
function placesAbove(file: string): string[] {
  const above = join(dirname(file), '..', basename(file));
  return basename(dirname(resolve(file))) === 'onnx' && !existsSync(above) ? [above] : [];
}
