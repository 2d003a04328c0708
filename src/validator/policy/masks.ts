/** Checks the setting `masks`, and reads its secrets. */
import { randomBytes } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { isMaskedKind } from '../../app/masked-format.ts';
import { PqError } from '../../common/errors.ts';
import { decodeText } from '../../common/text.ts';
import { Mask, type MaskFields } from '../../records/mask.ts';
import { maskedSchemaOf } from '../../records/masked-schema.ts';
import { readSchemas, type Schemas } from '../../records/schema.ts';
import type { Settings } from '../settings.ts';

/** `throwaway`: random secrets, for a check or a rehearsal that sends no record. */
export type Secrets = 'files' | 'throwaway';

export const SECRET_BYTES = 32;
const SECRET = /^[0-9a-f]{64}$/i;
const MAX_SECRET_FILE_BYTES = 1024;

function refuse(message: string): never {
  throw new PqError('CONFIG_MASK', message);
}

/** The schemas by which a validator judges. Throws the codes of `readSchemas`, and `CONFIG_MASK`. */
export async function openSchemas(settings: Pick<Settings, 'masks' | 'schemas'>, secrets?: Secrets): Promise<Schemas> {
  return openMasks(settings, await readSchemas(settings.schemas), secrets);
}

/** Replaces the schema of each masked kind by the masked one, which has `mask` and `plain`. Throws `CONFIG_MASK`. */
export async function openMasks(
  { masks = {} }: Pick<Settings, 'masks'>,
  plainSchemas: Schemas,
  secrets: Secrets = 'files',
): Promise<Schemas> {
  const schemas = new Map(plainSchemas);
  const uses = new Map<string, string>();
  const secretOf = (kind: string, use: 'secret' | 'sharedSecret'): Buffer => {
    if (secrets === 'throwaway') return randomBytes(SECRET_BYTES);
    const hex = readSecret(`masks.${kind}.${use}`, masks[kind]![use]);
    if ((uses.get(hex) ?? use) !== use)
      refuse('A secret in masks equals a sharedSecret, so all members could read your records: make one of your own.');
    uses.set(hex, use);
    return Buffer.from(hex, 'hex');
  };
  for (const [kind, fields] of Object.entries(masks)) {
    checkFields(kind, fields);
    const plain =
      schemas.get(kind) ?? refuse(`The kind ${kind} has a mask, so it needs a schema of its plain records.`);
    const own = secretOf(kind, 'secret');
    const shared = hasSharedSecret(fields) ? secretOf(kind, 'sharedSecret') : undefined;
    const declared = [...plain.fields.keys()].filter((path) => path !== '');
    schemas.set(kind, await maskedSchemaOf(plain, new Mask(kind, fields, own, shared, declared)));
  }
  return schemas;
}

/** The masked schema of such a kind depends on that secret, and so does the policy's id. */
export function hasSharedSecret({ shared, key, sharedSecret }: NonNullable<Settings['masks']>[string]): boolean {
  return Boolean(shared?.length) || key === 'shared' || sharedSecret !== undefined;
}

function checkFields(kind: string, { open = [], own = [], shared = [], exact = [], names = {} }: MaskFields): void {
  if (!isMaskedKind(kind)) refuse(`A kind with a mask needs a name such as masked.${kind}.`);
  for (const paths of [[...open, ...own, ...shared], Object.values(names).flat()]) {
    const twice = paths.find((path, i) => paths.indexOf(path) < i);
    if (twice !== undefined) refuse(`The mask of ${kind} names ${twice} twice: remove one.`);
  }
  for (const [name, paths] of Object.entries(names)) {
    if (!/^\P{Cc}+$/u.test(name)) refuse(`Each key of names in the mask of ${kind} must be a word, such as account.`);
    if (![own, shared].some((circle) => paths.every((path) => circle.includes(path))))
      refuse(`In the mask of ${kind}, the fields with the name ${name} must all be in own, or all in shared.`);
    // A shared field whose path is this name has the same pseudonyms.
    const namesakes = shared.includes(name) && !Object.values(names).flat().includes(name) ? [...paths, name] : paths;
    if (new Set(namesakes.map((path) => exact.includes(path))).size > 1)
      refuse(`In the mask of ${kind}, the fields with the name ${name} must all be in exact, or none of them.`);
  }
  const unshared = exact.find((path) => !shared.includes(path));
  if (unshared !== undefined)
    refuse(`The mask of ${kind} has ${unshared} in exact, which is only for fields that are in shared too.`);
}

/** Returns the secret in hex. No error quotes it, even if it stands in place of its file. */
function readSecret(setting: string, file: string | undefined): string {
  const advice = 'a file with 64 hex digits. Restore it, or make a first one with: openssl rand -hex 32';
  if (file === undefined) refuse(`${setting} must name ${advice}`);
  const stats = statSync(file, { throwIfNoEntry: false });
  const isReadable = stats?.isFile() && stats.size <= MAX_SECRET_FILE_BYTES;
  const text = isReadable ? decodeText(readFileSync(file), file).trim() : '';
  if (!SECRET.test(text)) refuse(`${setting} names ${file.replace(/[0-9a-f]{32,}$/i, '…')}, which must be ${advice}`);
  return text.toLowerCase();
}
