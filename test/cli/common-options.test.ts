import { expect, test } from 'vitest';
import { SETTINGS_HELP } from '../../src/cli/operator/settings-help.ts';
import { SETTING_NAMES } from '../../src/validator/settings.ts';

test('the help has each setting in one group', () => {
  expect(Object.values(SETTINGS_HELP).flatMap(Object.keys).sort()).toEqual(SETTING_NAMES.toSorted());
});
