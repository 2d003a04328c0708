import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'vitest';
import { temporaryDirectory } from '../node/temporary.ts';
import { start } from './processes.ts';
import { installed } from './programs.ts';

/** Starts nginx for this test, with these lines in its block `http`. */
export function startNginx(context: TestContext, http: string) {
  const folder = temporaryDirectory();
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`);
  const config = `daemon off; master_process off; pid pid; events {} http { access_log off; ${paths.join(' ')} ${http} }`;
  writeFileSync(join(folder, 'nginx.conf'), config);
  return start(installed(context, 'nginx'), ['-p', folder, '-c', 'nginx.conf', '-e', 'stderr']);
}
