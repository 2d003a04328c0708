/**
 * Keeps the versions of held lists in the home, so that a restart frees no entry. Each is a file `SHA256.list` beside the policies.
 *
 * A held list keeps the version from before the failure, and its seven newest earlier versions.
 */
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Agent } from '../../agent/agent.ts';
import type { Policy } from '../../agent/policy.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import { pathsIn } from '../../member/stored/damage.ts';
import { EntryList, type PackedList } from '../../records/rules/entry-list.ts';
import { HeldList } from '../../records/rules/held-list.ts';
import type { Rulebook } from '../../records/rules/rulebook.ts';
import { sortedTexts } from '../../records/rules/sorted-texts.ts';
import { contentOf, jsonFileOf } from '../../store/json-file.ts';
import type { Settings } from '../settings.ts';
import { requireWholeLists } from './policy-change.ts';
import { listFor, rulebookOf } from './rules.ts';

/** Each of the texts is stored as its lines. */
type StoredList = Omit<PackedList, 'texts'> & { readonly texts: Readonly<Record<string, string>> };

const nameOf = (sha256: string): string => `${sha256}.list`;

/** Writes each version of the held lists, and deletes all others. Throws the errors of the disk. */
export function keepHeldLists(home: string, { entryLists }: Rulebook): void {
  const { policies } = homePaths(home);
  const versions = [...entryLists.values()].flatMap((list) => (list.earlier.length > 0 ? [...list.earlier, list] : []));
  for (const { sha256, packed } of versions) {
    if (existsSync(join(policies, nameOf(sha256)))) continue;
    const lines = Object.entries(packed.texts).map(([name, { bytes }]) => [name, Buffer.from(bytes).toString()]);
    mkdirSync(policies, { recursive: true, mode: 0o700 });
    const content = jsonFileOf({ ...packed, texts: Object.fromEntries(lines) });
    replaceFile(join(policies, nameOf(sha256)), content, { mode: 0o600 });
  }
  for (const path of pathsIn(policies, /\.list$/))
    if (!versions.some(({ sha256 }) => nameOf(sha256) === basename(path))) rmSync(path);
}

/**
 * After a refused reload, lets the changed entries of the agent's lists stop records. A list stays as it is if it cannot be loaded, has lost
 * most entries, or is read by windows. Returns a sentence for the operator, or nothing.
 */
export async function holdChangedLists(home: string, agent: Agent, lists: Settings['lists'] = {}): Promise<string> {
  const { rulebook: present, windows } = agent.parts;
  let rulebook = present;
  const held: string[] = [];
  for (const [name, old] of present.entryLists) {
    if (lists[name] === undefined || windows.some((set) => set.lists?.includes(name))) continue;
    try {
      const next = await listFor({ rules: present.rules, windows }, name, lists[name], []);
      if (next.sha256 === old.sha256 || next.holds !== old.holds) continue;
      const changed = await rulebookOf(
        present.rules,
        new Map(rulebook.entryLists).set(name, HeldList.of(next, old)),
        agent.parts,
      );
      requireWholeLists(agent.policy, { lists: changed.lists.filter((list) => list.name === name) }, { lists });
      rulebook = changed;
      held.push(name);
    } catch (error) {
      // The refusal names the first mistake, and a later reload names this one.
      if (!(error instanceof Error && 'code' in error)) throw error;
    }
  }
  if (held.length === 0) return '';
  agent.use({ rulebook });
  keepHeldLists(home, rulebook);
  return `The changed entries of these lists stop records already, and let none pass until a reload succeeds: ${held.join(', ')}.`;
}

/** The lists of the rulebook, with the versions that the home's last policy has held. A missing or damaged version is left out. */
export function listsHeldIn(home: string, last: Policy, { entryLists }: Rulebook): Map<string, EntryList> {
  const lists = new Map(entryLists);
  for (const { name, sha256, earlier } of last.lists ?? []) {
    if (earlier === undefined || !lists.has(name)) continue;
    const versions = [...earlier, sha256].flatMap((hash) => versionIn(home, hash) ?? []);
    let held: EntryList | undefined;
    for (const version of [...versions, lists.get(name)!]) held = HeldList.of(version, held);
    lists.set(name, held!);
  }
  return lists;
}

function versionIn(home: string, sha256: string): EntryList | undefined {
  const { policies, givenPolicies } = homePaths(home);
  const path = [policies, givenPolicies].map((folder) => join(folder, nameOf(sha256))).find(existsSync);
  const stored = path && contentOf<StoredList>(readFileSync(path));
  if (!stored) return undefined;
  const texts = Object.entries(stored.texts).map(([name, lines]) => [
    name,
    sortedTexts(lines.split('\n').slice(0, -1)),
  ]);
  return new EntryList({ ...stored, texts: Object.fromEntries(texts) });
}
