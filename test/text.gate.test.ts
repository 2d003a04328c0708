import { mkdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { openModel } from '../src/agent/model-file.ts';
import { modelKeyOf } from '../src/agent/model-source.ts';
import { examineText } from '../src/cli/operator/doctor-text.ts';
import { keysOfHome, passwordFrom } from '../src/cli/operator/password.ts';
import { decodeText } from '../src/common/text.ts';
import { initKeys } from '../src/home/home.ts';
import { KeptModels } from '../src/member/policies/kept-models.ts';
import { approvals } from '../src/validator/approvals.ts';
import { givenSettings } from '../src/validator/given-settings.ts';
import { loadList } from '../src/validator/policy/lists.ts';
import { readLists } from '../src/validator/policy/rule-settings.ts';
import { parseSettings } from '../src/validator/settings.ts';
import { temporaryDirectory } from './node/temporary.ts';

const ENCODINGS = {
  'UTF-8 with a mark': (text) => Buffer.from(`\uFEFF${text}`),
  'UTF-16': (text) => Buffer.from(`\uFEFF${text}`, 'utf16le'),
  'UTF-16 without a mark': (text) => Buffer.from(text, 'utf16le'),
  'big-endian UTF-16': (text) => Buffer.from(`\uFEFF${text}`, 'utf16le').swap16(),
  'Windows-1252': (text) => Buffer.from(text.replaceAll('€', '\x80'), 'latin1'),
};

const MODEL = '{"kind": "loan", "input": ["größe"], "weights": [1], "bias": 0}';

function folderWith(name, content) {
  const folder = temporaryDirectory();
  writeFileSync(join(folder, name), content);
  return folder;
}

describe.each(Object.entries(ENCODINGS))('a file in %s', (name, encode) => {
  test('gives the password that a person would type', async () => {
    const folder = folderWith('password', encode('geheime Tür\r\n'));
    expect(await passwordFrom(join(folder, 'password'))).toBe('geheime Tür');
  });

  test('opens as the kept copy of a model', async () => {
    const bytes = encode(MODEL);
    const kept = new KeptModels(temporaryDirectory());
    const model = { ...(await openModel(join(folderWith('m.json', MODEL), 'm.json'))), source: { file: () => bytes } };
    await kept.keep(model);
    expect((await kept.open(modelKeyOf(model), 'm')).reader.fields).toMatchObject([{ path: 'größe' }]);
  });

  test.skipIf(name === 'UTF-8 with a mark')('is refused as settings or a model, with its name', async () => {
    const refusal = (file) => ({ code: 'FILE_TEXT', message: expect.stringContaining(`${file} is not UTF-8 text.`) });
    const home = folderWith('config.yaml', encode('# für die Bank\r\napi: 8080\r\n'));
    expect(() => givenSettings(home, {}, {})).toThrow(expect.objectContaining(refusal('config.yaml')));
    const model = join(folderWith('m.json', encode(MODEL)), 'm.json');
    await expect(openModel(model)).rejects.toMatchObject(refusal('m.json'));
  });
});

test('a byte order mark of UTF-8 is no part of settings, approvals or a model', async () => {
  const home = folderWith('config.yaml', '\uFEFFapi: 8080\r\n');
  writeFileSync(join(home, 'approvals.txt'), '\uFEFF7, dave leaves\r\n');
  writeFileSync(join(home, 'm.json'), `\uFEFF${MODEL}`);
  expect(parseSettings(givenSettings(home, {}, {})).api).toMatchObject({ port: 8080 });
  expect(await approvals(home).isApproved({ data: { value: 7, description: 'dave leaves' } })).toBe(true);
  expect((await openModel(join(home, 'm.json'))).reader.fields).toMatchObject([{ path: 'größe' }]);
});

describe.each([
  ['windows-1250', 'Łukasz Żółć', 'a3756b61737a20aff3b3e6'],
  ['windows-1251', 'Иван Петров', 'c8e2e0ed20cfe5f2f0eee2'],
  ['windows-1254', 'Ayşe Yıldız', '4179fe652059fd6c64fd7a'],
  ['windows-1252', 'Œdipe Šimon', '8c64697065208a696d6f6e'],
  ['macintosh', 'Jörg Müller', '4a9a7267204d9f6c6c6572'],
  ['shift_jis', '山田 太郎', '8e5293632091be9859'],
  ['utf-16le', 'Jane Doe', '4a0061006e006500200044006f006500'],
])('a list in %s', (encoding, name, hex) => {
  const fileOf = () => join(folderWith('list.txt', Buffer.from(hex, 'hex')), 'list.txt');

  test.each([undefined, 'names'])(
    'with holds %s is refused without its encoding, and has its name with it',
    async (holds) => {
      const load = (more) =>
        loadList(
          'blocked',
          readLists({ blocked: { file: fileOf(), ...(holds && { holds }), ...more } }, 'lists').blocked,
          [],
          [],
        );
      await expect(load({})).rejects.toThrow(/list\.txt is not UTF-8 text\. Save it as UTF-8 .* encoding: NAME/);
      expect((await load({ encoding })).has(name)).toBe(true);
    },
  );
});

const NAMES = 'John Doe\r\nJörg Müller\r\n';

test.each([
  ['UTF-8', 'windows-1252', Buffer.from(NAMES)],
  ['UTF-8 with a mark', 'windows-1250', Buffer.from('\uFEFFJohn Doe\n')],
  ['UTF-8', 'utf-16le', Buffer.from('John Doe\nJane Roe\n')],
  ['big-endian UTF-16', 'utf-16le', ENCODINGS['big-endian UTF-16'](NAMES)],
  ['big-endian UTF-16 without a mark', 'utf-16', Buffer.from(NAMES, 'utf16le').swap16()],
  ['UTF-16', 'utf-16be', ENCODINGS['UTF-16'](NAMES)],
])('a list in %s is refused under the name %s, which would spoil its entries', async (_, encoding, bytes) => {
  for (const holds of [undefined, 'names']) {
    const setting = { file: join(folderWith('list.txt', bytes), 'list.txt'), encoding, ...(holds && { holds }) };
    const loading = loadList('blocked', readLists({ blocked: setting }, 'lists').blocked, [], []);
    await expect(loading).rejects.toThrow(/list\.txt is not .* name no encoding/);
  }
});

test.each([
  ['windows-1252', Buffer.from('John Doe\n')],
  ['windows-1252', ENCODINGS['Windows-1252'](NAMES)],
  ['utf-16le', ENCODINGS['UTF-16'](NAMES)],
  ['utf-16be', ENCODINGS['big-endian UTF-16'](NAMES)],
])('a list that fits the name %s is read', async (encoding, bytes) => {
  const setting = { file: join(folderWith('list.txt', bytes), 'list.txt'), encoding, holds: 'names' };
  const list = await loadList('blocked', readLists({ blocked: setting }, 'lists').blocked, [], []);
  expect(list.has('John Doe')).toBe(true);
});

test('an unknown name of an encoding is refused', () => {
  expect(() => readLists({ blocked: { file: 'a.csv', encoding: 'ansi' } }, 'lists')).toThrow('such as windows-1252');
});

test('the doctor names every file of a home that is not UTF-8, also behind such a config.yaml', async () => {
  const latin = (text) => Buffer.from(text, 'latin1');
  const files = {
    'config.yaml': ENCODINGS['UTF-16'](`lists:
  a: {file: [home:a1.csv, home:a2.csv], holds: names}
  b: home:b.csv.gz
  named: {file: home:named.csv, encoding: windows-1252}
  clean: home:clean.csv
tests: {card: home:t1.csv, loan: home:t2.csv}
schemas: {card: home:s1.json, loan: home:s2.json}
windows: [home:w.json]
models: [home:m.json, home:clean.onnx]
learn: home:learn.csv
passwordFile: home:password`),
    'b.csv.gz': gzipSync(latin('Müller')),
  };
  const others = 'a1.csv a2.csv t1.csv t2.csv s1.json s2.json w.json m.json clean.onnx.json learn.csv approvals.txt';
  for (const name of others.split(' ')) files[name] = latin(`${'a\n'.repeat(50_000)}Müller`);
  const right = {
    'named.csv': latin('Müller'),
    password: latin('Tür'),
    'clean.csv': 'Müller',
    'clean.onnx': latin('\0ü'),
  };
  const home = temporaryDirectory();
  for (const [name, bytes] of Object.entries({ ...files, ...right })) writeFileSync(join(home, name), bytes);
  const findings = await examineText(home, {}, []);
  expect(findings.map(({ mend }) => basename(mend.split(' is not ')[0])).sort()).toEqual(Object.keys(files).sort());
  expect(await examineText(home, {}, findings)).toEqual([]);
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
