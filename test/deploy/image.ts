/** Builds the Dockerfile with buildah, without a registry and without a container runtime. */
import { cpSync, mkdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { TestContext } from 'vitest';
import { ROOT, run, start } from './processes.ts';
import { installed } from './programs.ts';

const IMAGE = 'photon-quasar';
/** The programs of Debian that the Dockerfile, the chart and these tests use. */
const BASE_PROGRAMS = 'sh env cat chmod chown cp du find id ln mkdir mv rm sleep test'.split(' ');
const ONNX_RUNTIME = `node_modules/onnxruntime-node/bin/napi-v6/linux/${process.arch}/libonnxruntime.so.1`;

export interface Container {
  readonly command: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** `FOLDER:PATH` or `FOLDER:PATH:ro`. */
  readonly mounts?: readonly string[];
  /** Default: the user of the image. */
  readonly user?: string;
}

export type Image = Awaited<ReturnType<typeof buildImage>>;

/** Builds the image into a storage in `folder`. The packages come from the cache that `npm ci` has filled. */
export async function buildImage(context: TestContext, folder: string) {
  const program = installed(context, 'buildah');
  const storage = ['--root', join(folder, 'storage'), '--runroot', join(folder, 'run'), '--storage-driver', 'overlay'];
  const buildah = async (...args: string[]) => (await run(program, [...storage, ...args])).trim();

  const base = await buildah('from', 'scratch');
  await fillBase(context, await buildah('mount', base));
  await buildah('config', '--env', 'PATH=/usr/local/bin:/usr/bin:/bin', base);
  await buildah('commit', '--rm', base, 'node:26-slim');
  const cache = `${(await run('npm', ['config', 'get', 'cache'])).trim()}:/root/.npm:O`;
  await buildah('build', '--isolation=chroot', '--pull-never', '--format=docker', '-v', cache, '-t', IMAGE, ROOT);

  const argsOf = async ({ command, env = {}, mounts = [], user }: Container) => [
    ...storage,
    'run',
    '--isolation=chroot',
    ...(user === undefined ? [] : ['--user', user]),
    ...Object.entries(env).flatMap(([name, value]) => ['--env', `${name}=${value}`]),
    ...mounts.flatMap((mount) => ['-v', mount]),
    await buildah('from', '--pull-never', IMAGE),
    '--',
    ...command,
  ];
  return {
    config: JSON.parse(await buildah('inspect', '--type=image', IMAGE)).Docker.config,
    run: async (container: Container) => run(program, await argsOf(container)),
    start: async (container: Container) => start(program, await argsOf(container)),
    /** Returns a folder with the image's files. */
    mount: async () => buildah('mount', await buildah('from', '--pull-never', IMAGE)),
    remove: () => buildah('rm', '--all'),
  };
}

/** Makes a stand-in for `node:26-slim` from this machine's Node.js, npm, and a few programs with their libraries. */
async function fillBase(context: TestContext, root: string): Promise<void> {
  const copy = (from: string, to: string) => cpSync(realpathSync(from), join(root, to), { recursive: true });
  const programs = BASE_PROGRAMS.map((name) => installed(context, name));
  for (const [i, name] of BASE_PROGRAMS.entries()) copy(programs[i], `usr/bin/${name}`);
  symlinkSync('usr/bin', join(root, 'bin'));
  const libraries = await run('ldd', [process.execPath, ONNX_RUNTIME, ...programs]);
  // The stand-in has no ld.so.conf, so its loader finds libraries only in the usual folders.
  for (const library of new Set(libraries.match(/\/\S+(?= \(0x)/g)))
    copy(library, /^(?:\/usr)?\/lib/.test(library) ? library : `usr/lib/${basename(library)}`);
  copy(process.execPath, 'usr/local/bin/node');
  copy(dirname(dirname(realpathSync(installed(context, 'npm')))), 'usr/local/lib/node_modules/npm');
  symlinkSync('../lib/node_modules/npm/bin/npm-cli.js', join(root, 'usr/local/bin/npm'));

  for (const name of ['etc', 'root', 'tmp', 'usr/local/etc']) mkdirSync(join(root, name), { recursive: true });
  await run('chmod', ['1777', join(root, 'tmp')]);
  writeFileSync(join(root, 'etc/passwd'), 'root:x:0:0::/root:/bin/sh\nnode:x:1000:1000::/home/node:/bin/sh\n');
  // The registry's address is a part of the keys in npm's cache.
  const registry = await run('npm', ['config', 'get', 'registry']);
  writeFileSync(join(root, 'usr/local/etc/npmrc'), `offline=true\nupdate-notifier=false\nregistry=${registry}`);
}
