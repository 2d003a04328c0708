import { expect, test } from 'vitest';
import { read } from './files.ts';

const TRANSFER = '<Document xmlns="urn:iso:pacs.008">\n  <Nm>Alder Cargo</Nm>\n</Document>\n';

test.for([
  ['a declaration', `<?xml version="1.0"?>\n${TRANSFER}`],
  ['no declaration', TRANSFER],
  ['a byte order mark and a comment', `\ufeff\n<!-- export -->\n${TRANSFER}`],
  ['UTF-16', Buffer.from(`\ufeff${TRANSFER}`, 'utf16le'), 'utf-16le'],
  ['a message on each line', '<a:Pay><Amt>1</Amt></a:Pay>\n<a:Pay><Amt>2</Amt></a:Pay>\n'],
  ['bare elements', '<rows>\r\n\t<row>1</row>\r\n</rows>'],
  ['one very long line', `<rows>${'<row>1</row>'.repeat(200_000)}</rows>`],
])('XML with %s is refused as XML', async ([, content, encoding]) => {
  await expect(read(content, { encoding })).rejects.toMatchObject({
    code: 'FILE_TEXT',
    message: expect.stringContaining('is XML'),
  });
});

test.for(['<!DOCTYPE html>\n<p>No', '<?xml version="1.0"?>\n<html>\n<p>No'])(
  '%j is refused as a web page',
  async (content) => {
    await expect(read(content)).rejects.toThrow('web page');
  },
);

test.for([
  ['<DATE>\t<TIME>\n1\t2\n', { '<DATE>': 1, '<TIME>': 2 }],
  ['<body>,<id>\n<p>Hi</p>,2\n', { '<body>': '<p>Hi</p>', '<id>': 2 }],
  ['<a@shop>\n<b@shop>\n', { '<a@shop>': '<b@shop>' }],
  ['message\n<a><b/></a>\n', { message: '<a><b/></a>' }],
])('the table %j stays a table', async ([content, row]) => {
  expect((await read(content)).data).toEqual([row]);
});
