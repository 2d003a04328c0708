import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { ERRORS_PAGE, errorsPage } from '../scripts/errors-page.ts';

test('docs/reference/errors.md has the errors of this source: run `npm run errors:doc` after a change', () => {
  expect(readFileSync(ERRORS_PAGE, 'utf8')).toBe(errorsPage());
});
