/** Texts for clients name a file without its folders, because these tell about the node's machine. The node's log has the whole paths. */
import type { PqError } from '../common/errors.ts';

/** The fields of an error's or alarm's data that hold one path, or a list of them. */
const PATH_FIELDS = ['path', 'file', 'directory', 'home', 'address', 'models'];
/** The folders of an absolute path that begins a word, or follows `unix:` or `file://`. The path of a web address does neither. */
const FOLDERS = /(?<=^|[\s'"`(=]|unix:|file:\/\/)(?:\/[^\s/'"`]+)+\/(?=[^\s/])/g;
/** Errors about the node's own files. Others may repeat a client's words, such as a key with slashes. */
const FILE_CODES = /^(?:STORE|ARCHIVE|SNAPSHOT|SIGNER|CLIENTS|HOME)_/;

export function fileNameOf(path: string): string {
  return path.split('/').findLast((part) => part !== '') ?? path;
}

/** Shortens all absolute paths in a text. A relative path, or one with spaces, is found only if `data` names it. */
export function withoutFolders(text: string, data: PqError['data'] = {}): string {
  const paths = PATH_FIELDS.flatMap((field) => data[field]).filter((path) => typeof path === 'string');
  // One path may be a part of another.
  paths.sort((a, b) => b.length - a.length);
  return paths.reduce((shown, path) => shown.replaceAll(path, () => fileNameOf(path)), text).replace(FOLDERS, '');
}

/** The message of an error, as a client may read it. */
export function clientMessageOf({ code, message, data }: PqError): string {
  return FILE_CODES.test(code) ? withoutFolders(message, data) : message;
}
