import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { openModel } from '../src/agent/model-file.ts';
import { keysOfHome, passwordFrom } from '../src/cli/operator/password.ts';
import { givenSettings } from '../src/cli/operator/settings.ts';
import { initKeys } from '../src/home/home.ts';
import { decodeText } from '../src/text.ts';
import { approvals } from '../src/validator/approvals.ts';
import { parseSettings } from '../src/validator/settings.ts';
import { temporaryDirectory } from './node/temporary.ts';

const ENCODINGS = {
  'UTF-8 with a mark': (text) => Buffer.from(`\uFEFF${text}`),
  'UTF-16': (text) => Buffer.from(`\uFEFF${text}`, 'utf16le'),
  'UTF-16 without a mark': (text) => Buffer.from(text, 'utf16le'),
  'big-endian UTF-16': (text) => Buffer.from(`\uFEFF${text}`, 'utf16le').swap16(),
  'Windows-1252': (text) => Buffer.from(text.replaceAll('€', '\x80'), 'latin1'),
};

function folderWith(name, content) {
  const folder = temporaryDirectory();
  writeFileSync(join(folder, name), content);
  return folder;
}

describe.each(Object.entries(ENCODINGS))('a file in %s', (_, encode) => {
  test('gives its text', () => {
    expect(decodeText(encode('Gebühr: 5 €\r\nend'), 'file')).toBe('Gebühr: 5 €\r\nend');
  });

  test('gives the password that a person would type', async () => {
    const folder = folderWith('password', encode('geheime Tür\r\n'));
    expect(await passwordFrom(join(folder, 'password'))).toBe('geheime Tür');
  });

  test('gives settings', () => {
    const home = folderWith('config.yaml', encode('# für die Bank\r\napi: 8080\r\n'));
    expect(parseSettings(givenSettings(home, {}, {})).api).toEqual(
      parseSettings(givenSettings(folderWith('config.yaml', 'api: 8080'), {}, {})).api,
    );
    expect(parseSettings(givenSettings(home, {}, {})).api).toBeDefined();
  });

  test('approves a change of the committee', async () => {
    const home = folderWith('approvals.txt', encode('7, dave leaves\r\n'));
    expect(await approvals(home).isApproved({ data: { value: 7, description: 'dave leaves' } })).toBe(true);
  });

  test('gives a model', async () => {
    const folder = folderWith('m.json', encode('{"kind": "loan", "input": ["größe"], "weights": [1], "bias": 0}'));
    expect((await openModel(join(folder, 'm.json'))).reader.fields).toMatchObject([{ path: 'größe' }]);
  });
});

test('a comment in Windows-1252 does not spoil the lines in UTF-8', () => {
  const bytes = Buffer.concat([Buffer.from('# für\n', 'latin1'), Buffer.from('name: Zürich\n')]);
  expect(decodeText(bytes, 'file')).toBe('# für\nname: Zürich\n');
});

test('a file of another format is refused with the name of this format', () => {
  expect(() => decodeText(gzipSync('a'), 'file')).toThrow(
    expect.objectContaining({ code: 'FILE_TEXT', message: expect.stringContaining('gzip') }),
  );
});

test('a keystore whose password begins with a byte order mark opens with the file that has this mark', async () => {
  const folder = folderWith('password', '\uFEFFexample password\r\n');
  const home = join(folder, 'home');
  mkdirSync(home, { mode: 0o700 });
  const seed = new Uint8Array(32).fill(7);
  await initKeys(home, seed, '\uFEFFexample password');
  expect(await keysOfHome(home, join(folder, 'password'))).toEqual({ seed });
});
