import { expect, test } from 'vitest';
import { fromHex } from '../../src/common/bytes.ts';
import { TaughtModels } from '../../src/member/labels/taught-models.ts';
import { filesOf } from './release.ts';

test('notes of format 1 tell which added models have had a label', () => {
  const meta = filesOf('label-models-1').json('meta.json');
  const names = ['cards-2', 'cards-3'];
  const taught = new TaughtModels({ getMeta: (name) => meta[name] && fromHex(meta[name]) }, () => names);
  expect(['ab', 'cd', 'ef'].map((id) => taught.lacking(id.repeat(32), names))).toEqual([['cards-3'], [], names]);
});
