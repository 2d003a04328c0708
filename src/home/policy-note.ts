/** A home remembers where its policy came from, so that a start which forgets a flag loses no part of it. */
import { hash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { PqError } from '../common/errors.ts';
import { homePaths } from '../disk/home-layout.ts';
import { replaceFile } from '../disk/replace-file.ts';
import { contentOf, jsonFileOf } from '../store/json-file.ts';

export interface PolicyNote {
  /** The first 16 digits of the policy's id, after the last start or reload. */
  readonly id: string;
  /** Counts the starts and reloads. */
  readonly serial?: number;
  /** The folder in use: an absolute path, or one that begins with `home:`. */
  readonly folder?: string | undefined;
  /** The folder that the settings have named. It differs if a reload has chosen another one. */
  readonly configured?: string | undefined;
  /** The settings of the API that the last start has got from flags and variables. */
  readonly api?: Readonly<Record<string, unknown>> | undefined;
  /** The parts that no config.yaml has. */
  readonly parts: readonly { readonly part: string; readonly source: string }[];
}

/** Undefined before the first start with this release. Throws `HOME_DAMAGED`. */
export function policyNoteOf(home: string): PolicyNote | undefined {
  const file = homePaths(home).policyNote;
  if (!existsSync(file)) return undefined;
  const note = contentOf<PolicyNote>(readFileSync(file));
  if (note !== undefined) return note;
  const message = `${file} is damaged. It names the folder of the policy: delete it, and start with --policy and all other flags of the policy.`;
  throw new PqError('HOME_DAMAGED', message, { file });
}

export function keepPolicyNote(home: string, note: PolicyNote): void {
  replaceFile(homePaths(home).policyNote, jsonFileOf(note));
}

/** Marks the folder `policy-copy` of a backup as a copy of the policy in its note. */
export function markPolicyCopy(backup: string): void {
  replaceFile(homePaths(backup).policyCopyNote, jsonFileOf({ serial: policyNoteOf(backup)?.serial ?? 0 }));
}

/** True for a backup with a copy of its policy, and for a restored home until its first start. After that, the copy may be outdated. */
export function hasPolicyCopy(home: string): boolean {
  const file = homePaths(home).policyCopyNote;
  return existsSync(file) && contentOf<PolicyNote>(readFileSync(file))?.serial === (policyNoteOf(home)?.serial ?? 0);
}

/**
 * The way past each refusal that compares a start with the home's last policy. Undefined if `agreed` has the id of this change. That id
 * covers all of `change` and lasts until the next note, so an option that stays in a script lets nothing else pass.
 */
export function replaceAdvice(home: string, change: unknown, agreed: readonly string[] = []): string | undefined {
  const prefix = hash('sha256', String(policyNoteOf(home)?.serial)).slice(0, 8);
  const id = prefix + hash('sha256', JSON.stringify(change)).slice(0, 8);
  if (agreed.includes(id)) return undefined;
  const ids = [...agreed.filter((each) => each.startsWith(prefix)), id];
  return `start once with --replace-policy ${ids.join(' --replace-policy ')}, or with the setting replacePolicy: ['${ids.join("', '")}']`;
}
