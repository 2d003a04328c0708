/** The secrets of a test network. It never uses those of a real validator. */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { replaceFile } from '../disk/replace-file.ts';
import type { MaskFields } from '../records/mask.ts';
import { SECRET_BYTES } from './policy/masks.ts';
import type { Settings } from './settings.ts';

/** The setting `masks` of one validator. Secrets that the network's folder lacks are made. */
export function withTestSecrets(
  masks: Readonly<Record<string, MaskFields>>,
  folder: string,
  validator: number,
): NonNullable<Settings['masks']> {
  const secret = resolve(folder, `own-${validator}.secret`);
  const sharedSecret = resolve(folder, 'shared.secret');
  for (const file of [secret, sharedSecret])
    if (!existsSync(file)) replaceFile(file, randomBytes(SECRET_BYTES).toString('hex'), { mode: 0o600 });
  return Object.fromEntries(Object.entries(masks).map(([kind, fields]) => [kind, { ...fields, secret, sharedSecret }]));
}
