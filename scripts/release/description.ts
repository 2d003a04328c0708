/** Asks a release's own code for its interface, its defaults and its settings. */
import { execFileSync } from 'node:child_process';
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const DEFAULTS = 'test/compatibility/defaults.ts';

const PRINT_DEFAULTS = `
  import { mkdtempSync } from 'node:fs';
  import { DEFAULTS } from './${DEFAULTS}';
  const results = {};
  for (const [name, compute] of Object.entries(DEFAULTS)) {
    process.chdir(mkdtempSync(process.argv[1]));
    results[name] = await compute();
  }
  console.log(JSON.stringify(results, null, 2));`;

const PRINT_SETTINGS = `
  import { SETTINGS } from './src/validator/settings.ts';
  for (const [name, { example }] of Object.entries(SETTINGS)) console.log(name + ': ' + example);`;

/** `program` is the built `pq` of the release, and `work` is a temporary folder. */
export function writeDescription(program: string, out: string, work: string): void {
  const tree = join(program, '../../..');
  const save = (name: string, ...args: string[]): void =>
    writeFileSync(join(out, name), execFileSync(process.execPath, args, { cwd: tree, maxBuffer: 2 ** 26 }));
  // Release 0.6.0 lacks this file.
  cpSync(join(import.meta.dirname, '../..', DEFAULTS), join(tree, DEFAULTS), { force: false });
  save('interface.txt', 'scripts/public-interface.ts');
  save('defaults.json', '--eval', PRINT_DEFAULTS, join(work, 'defaults-'));
  save('config.yaml', '--eval', PRINT_SETTINGS);
}
