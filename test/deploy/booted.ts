/** Boots systemd with systemd-nspawn. The container has this machine's /usr, read-only, and no network. */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, onTestFinished, type TestContext } from 'vitest';
import { temporaryDirectory } from '../node/temporary.ts';
import { requireKernel, startIsolated } from './namespaces.ts';
import { POLL } from './processes.ts';
import { installed } from './programs.ts';

const FILES = {
  'etc/os-release': 'ID=linux\n',
  'etc/machine-id': '',
  'etc/hosts': '127.0.0.1 localhost\n',
  'etc/passwd': 'root:x:0:0::/root:/bin/sh\n',
  'etc/group': 'root:x:0:\n',
  'etc/systemd/system/script.service': `[Unit]
After=basic.target
SuccessAction=poweroff-force
FailureAction=poweroff-force
[Service]
Type=oneshot
ExecStart=bash /script
StandardOutput=file:/output
`,
};
const OPTIONS =
  '--quiet --register=no --keep-unit --private-network --resolv-conf=off --timezone=off --link-journal=no';

/** Skips the test if no container can start here. The function runs a script as a service, and returns what it has printed. */
export async function bootable(context: TestContext) {
  const nspawn = installed(context, 'systemd-nspawn', 'systemd');
  await requireKernel(context, 'namespaces', ['true']);
  const root = temporaryDirectory();
  for (const name of ['usr', 'etc/systemd/system', 'var/lib']) mkdirSync(join(root, name), { recursive: true });
  for (const name of ['bin', 'sbin', 'lib', 'lib64']) symlinkSync(`usr/${name}`, join(root, name));
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(root, name), text);

  // systemd-nspawn leaves control groups below its own. So it gets one that the test removes.
  const groups = ownControlGroups().map((own) => join(own, basename(root)));
  onTestFinished(() => expect.poll(() => groups.forEach(removeGroup), POLL).toBeUndefined());
  const enter = groups.map((group) => `mkdir -p '${group}'; echo 0 > '${group}/cgroup.procs'`).join('; ');
  const command = ['sh', '-ec', `chmod 755 '${root}'; ${enter || ':'}; exec "$@"`, 'sh', nspawn];
  command.push(...OPTIONS.split(' '), '--console=pipe', '--machine=pq-test', `--directory=${root}`, '--bind-ro=/usr');
  await requireKernel(context, 'a kernel on which systemd-nspawn runs', [...command, '/usr/bin/true']);

  /** `mounts`: `FOLDER:PATH`, read-only. */
  return async (script: string, mounts: readonly string[]): Promise<string> => {
    const binds = [`${script}:/script`, ...mounts].map((mount) => `--bind-ro=${mount}`);
    const container = startIsolated([...command, ...binds, '--boot', '--', 'systemd.unit=script.service']);
    await container.exited;
    return existsSync(join(root, 'output')) ? readFileSync(join(root, 'output'), 'utf8') : container.output;
  };
}

/** The folders of this process in the hierarchies that systemd manages: version 2, and the named one of version 1. */
function ownControlGroups(): string[] {
  const lines = readFileSync('/proc/self/cgroup', 'utf8');
  const unified = /^0::(.*)$/m.exec(lines)?.[1] ?? '/';
  const named = /:name=systemd:(.*)$/m.exec(lines)?.[1] ?? '/';
  const folders = [unified, `/unified${unified}`, `/systemd${named}`].map((path) => join('/sys/fs/cgroup', path));
  return folders.filter((folder) => existsSync(join(folder, 'cgroup.procs')));
}

/** Throws while a process is in it. */
function removeGroup(group: string): void {
  if (!existsSync(group)) return;
  for (const entry of readdirSync(group, { withFileTypes: true }))
    if (entry.isDirectory()) removeGroup(join(group, entry.name));
  rmdirSync(group);
}
