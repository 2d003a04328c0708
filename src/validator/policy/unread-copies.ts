/** Finds the files in a policy's folder for which its config.yaml names another file. */
import { existsSync, realpathSync } from 'node:fs';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { homePaths } from '../../disk/home-layout.ts';
import { readPolicyFolder } from '../given-settings.ts';
import { filesNamedIn } from '../setting-files.ts';
import type { Settings } from '../settings.ts';

/** Somebody who copies a folder and edits a file in it expects that file to count. */
export function unreadCopies(folder: string, settings: Settings): Record<'path' | 'copy' | 'note', string>[] {
  return filesNamedIn(settings).flatMap(({ path }) => {
    if (resolve(path).startsWith(resolve(folder) + sep)) return [];
    const isUnread = (name: string): boolean =>
      existsSync(join(folder, name)) && (!existsSync(path) || realpathSync(path) !== realpathSync(join(folder, name)));
    const name = [path, nameInItsFolder(path)].find(isUnread);
    if (name === undefined) return [];
    const note = `${homePaths(folder).config} names ${path} of ${name === path ? 'the working' : 'another'} folder. For its own, write home:${name}. If the other file is meant, delete ${join(folder, name)}.`;
    return { path, copy: join(folder, name), note };
  });
}

/** The unread copies of the folder that these settings name. Throws `CONFIG_…`. */
export function unreadCopiesIn({ policy }: Settings): ReturnType<typeof unreadCopies> {
  return policy === undefined ? [] : unreadCopies(policy, readPolicyFolder(policy));
}

/** The setting `lists` as its author has probably meant it. A refused reload lets the entries of these files stop records. */
export function listsWithCopies(settings: Settings): Settings['lists'] {
  const copies = new Map(unreadCopiesIn(settings).map(({ path, copy }) => [path, copy]));
  const meant = structuredClone({ lists: settings.lists });
  for (const { keys, path, holder } of filesNamedIn(meant)) Reflect.set(holder, keys.at(-1)!, copies.get(path) ?? path);
  return meant.lists;
}

/** The path from the nearest folder that has a config.yaml. */
function nameInItsFolder(path: string): string {
  for (let above = dirname(resolve(path)); above !== dirname(above); above = dirname(above))
    if (existsSync(homePaths(above).config)) return relative(above, path);
  return path;
}
