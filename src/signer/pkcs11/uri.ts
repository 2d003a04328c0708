/** The URI that names a key in a token: RFC 7512, without its query. */
import { PqError } from '../../common/errors.ts';

/** The fields of CK_TOKEN_INFO that a URI can name, with their first byte and their end. */
export const TOKEN_FIELDS = { token: [0, 32], manufacturer: [32, 64], model: [64, 80], serial: [80, 96] } as const;
const NAMES: readonly string[] = [...Object.keys(TOKEN_FIELDS), 'object', 'id', 'type'];

export type KeyUri = { readonly [Name in keyof typeof TOKEN_FIELDS | 'object' | 'id']?: Buffer };

/** Throws `PKCS11_URI`. Its message never repeats a value, because a URI may contain a PIN. */
export function parseKeyUri(text: string): KeyUri {
  const wrong = (reason: string): PqError =>
    new PqError('PKCS11_URI', `Name the key as 'pkcs11:token=LABEL;object=LABEL', in quotes: ${reason}.`);
  if (!text.startsWith('pkcs11:')) throw wrong('it must begin with pkcs11:');
  if (text.includes('?')) throw wrong('leave out the part after "?", and give --module and --pin-file');
  const uri: Record<string, Buffer> = {};
  for (const part of text.slice('pkcs11:'.length).split(';').filter(Boolean)) {
    const [, name = '', value = ''] = /^([a-z]+)=((?:[^%]|%[0-9a-fA-F]{2})+)$/.exec(part) ?? [];
    if (!NAMES.includes(name) || name in uri) throw wrong(`each of ${NAMES.join(', ')} may appear once, with a value`);
    const pieces = value.split(/%([0-9a-fA-F]{2})/);
    uri[name] = Buffer.concat(pieces.map((piece, i) => Buffer.from(piece, i % 2 === 1 ? 'hex' : 'utf8')));
  }
  if (uri.object === undefined && uri.id === undefined) throw wrong('object or id is missing');
  return uri;
}
