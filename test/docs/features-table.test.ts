import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { featuresOf } from '../../src/agent/features/extractor.ts';
import { listExtractor } from '../../src/agent/features/list.ts';
import { TRANSFORMATION_TEXTS } from '../../src/agent/features/transformations.ts';
import type { JsonObject } from '../../src/app/record-format.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { FieldReader } from '../../src/records/fields.ts';

const page = readFileSync(fileURLToPath(new URL('../../docs/reference/features.md', import.meta.url)), 'utf8');
const data = JSON.parse(/```json\n(.*)\n```/.exec(page)![1]!) as JsonObject;
/** Feature, meaning, value. */
const rows = [...page.matchAll(/^\| (`.*`) \| (.*) \| ([-\d., ]+) \|$/gm)].map((match) => match.slice(1));

it('the table of features in docs/reference/features.md has every transformation, as the code describes it', () => {
  const documented = rows.flatMap(([feature, meaning]) => {
    const name = /^`(\w+)\(/.exec(feature!)?.[1];
    return name === undefined ? [] : [[name, meaning]];
  });
  expect(documented).toEqual(TRANSFORMATION_TEXTS.map(([call, text]) => [/^\w+/.exec(call)?.[0], text]));
});

it('the values in that table are those that models get', () => {
  const features = rows.flatMap(([feature]) => feature!.split('`, `').map((each) => each.replaceAll('`', '')));
  const wanted = rows.flatMap(([, , values]) => values!.split(', ').map(Number));
  const extractor = listExtractor(features, [{ isText: false, width: null }]);
  const values = new FieldReader(extractor.fields).read(recordData({ kind: 'loan', data }));
  const arrays = featuresOf(extractor, values);
  expect(wanted).toHaveLength(features.length);
  for (const [i, value] of wanted.entries()) expect(arrays[0]![i], features[i]).toBeCloseTo(value, 5);
});
