/** The licences and notices of the packages whose code is in the build. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const PACKAGE_FOLDER = /^.*node_modules[\\/](?:@[^\\/]+[\\/])?[^\\/]+/;
const LEGAL_FILE = /^(?:licen[cs]e|notice|copying)/i;
const LINE_COMMENTS = /(?:^\/\/.*\n)+/gm;
const NOTICE = /^\/\/ (?:Copyright|SPDX-License-Identifier)/m;
const PREFACE = 'The folder command contains parts of these packages. The text of Apache-2.0 is in ../LICENSE.';
/** The licences of packages that ship none, from their repositories. */
const KEPT_HERE: Readonly<Record<string, string>> = { 'onnx-buf': 'onnx-buf-licence.txt' };

/** `modules`: paths of bundled files. Throws if a package has no licence file and no notice. */
export function licencesOf(modules: readonly string[]): string {
  const packages = Map.groupBy(new Set(modules.toSorted()), (path) => PACKAGE_FOLDER.exec(path)?.[0]);
  const sections = [...packages].flatMap(([folder, files]) => (folder === undefined ? [] : sectionOf(folder, files)));
  return [PREFACE, ...sections].join('\n\n');
}

function sectionOf(folder: string, files: readonly string[]): string {
  const read = (path: string): string => readFileSync(path, 'utf8');
  const { name, version, license, author } = JSON.parse(read(join(folder, 'package.json')));
  const legalFiles = readdirSync(folder).filter((file) => LEGAL_FILE.test(file));
  // Some packages state their licence only in comments, which the bundler removes.
  const notices = files.flatMap((file) => read(file).match(LINE_COMMENTS) ?? []).filter((text) => NOTICE.test(text));
  const texts = new Set([...legalFiles.map((file) => read(join(folder, file))), ...notices]);
  const kept = KEPT_HERE[name];
  if (kept !== undefined) texts.add(read(join(import.meta.dirname, kept)));
  if (texts.size === 0) throw new Error(`${name} has no text of its licence: leave it out of the bundle.`);
  const credit = author === undefined ? '' : `, by ${author.name ?? author}`;
  return [`== ${name} ${version} (${license})${credit}`, ...texts].join('\n\n');
}
