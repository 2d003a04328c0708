/**
 * This folder runs the operator's own code. This file has the life of one agent's plugins.
 * Their code runs in this process, and only a restart replaces it.
 */
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { PluginCode } from '../../agent/plugin-code.ts';
import { isPqError, PqError } from '../../common/errors.ts';
import type { Log } from '../../node/log.ts';
import type { Problem } from '../../node/problem.ts';
import { errorText } from '../../records/budget.ts';
import { pluginPlaceOf } from '../../records/plugin-places.ts';
import type { Agent } from '../agent.ts';
import type { OwnNode } from '../own-node.ts';
import type { PluginService } from '../plugin.ts';
import { temporaryHome } from '../temporary-home.ts';
import { codeOf, entryOf, importPlugin } from './loader.ts';

const LOAD_MS = 60_000;
const CLOSE_MS = 5000;

interface Loaded {
  readonly path: string;
  readonly code: PluginCode;
  readonly service: PluginService;
  /** Aborted when `run` has failed. */
  readonly life: AbortController;
}

export class Plugins {
  /** One for each plugin whose `run` has failed. */
  readonly problems: Problem[] = [];
  readonly #loaded: Loaded[] = [];
  readonly #log: Log;
  #running: Promise<unknown> = Promise.resolve();
  #temporary: string | undefined;

  constructor(log: Log = ({ code, message }) => console.warn(`warn ${code}: ${message}`)) {
    this.#log = log;
  }

  /** Without `folder`, the plugins get a temporary one. Call {@link close} also after an error. Throws `PLUGIN_LOAD`. */
  async load(paths: readonly string[] | undefined, agent: Agent, folder?: string): Promise<void> {
    if (!paths?.length) return;
    if (folder === undefined) this.#temporary = temporaryHome();
    const dataFolder = folder ?? this.#temporary!;
    mkdirSync(dataFolder, { recursive: true, mode: 0o700 });
    const replicas = (): number => agent.readers.policy.reserved?.size ?? 0;
    for (const path of paths) {
      const setUp = async (): Promise<void> => {
        const before = replicas();
        const { policy } = agent;
        const entry = entryOf(path);
        const plugin = await importPlugin(entry);
        const life = new AbortController();
        const service: PluginService = (await plugin({ agent: agent.forPlugin(entry, life.signal), dataFolder })) ?? {};
        this.#loaded.push({ path, code: codeOf(entry), service, life });
        if (Object.hasOwn(service, 'verdict'))
          throw new Error('It exports a module. Export ({ agent }) => agent.addModule(name, module, kinds) instead.');
        if (service.run === undefined && typeof service === 'function' && agent.policy === policy)
          throw new Error('It has added nothing, and returns a function. If that function is the plugin, export it.');
        if (replicas() > before && service.run === undefined)
          throw new Error('It has made a Replica that nothing runs: return the replica from its function.');
      };
      await within(LOAD_MS, setUp).catch((error: unknown) => {
        throw new PqError('PLUGIN_LOAD', `The plugin ${path} did not load${causeOf(error)}`, { path }, error);
      });
    }
    agent.use({ plugins: this.#loaded.map(({ code }) => code) });
  }

  get hasServices(): boolean {
    return this.#loaded.some(({ service }) => service.run !== undefined);
  }

  run(node: OwnNode, stopping: Promise<unknown>): void {
    let isStopping = false;
    void stopping.then(() => {
      isStopping = true;
    });
    const runOne = async ({ path, service, life }: Loaded): Promise<void> => {
      try {
        await service.run?.(node);
      } catch (error) {
        if (isStopping && isPqError(error, 'NODE_STOPPED')) return;
        const message = `The plugin ${join(basename(dirname(path)), basename(path))} has stopped${causeOf(error)}`;
        life.abort(new PqError('PLUGIN_STOPPED', 'Its plugin has stopped: mend the error in the log, and restart.'));
        this.problems.push({ code: 'PLUGIN_STOPPED', level: 'error', about: 'plugins', message });
        this.#log({ level: 'error', code: 'PLUGIN_STOPPED', message });
      }
    };
    this.#running = Promise.all(this.#loaded.map(runOne));
  }

  /** True if a restart with these paths would run other code. Kubernetes moves unchanged files, so only their content counts. */
  differFrom(paths: readonly string[] = []): boolean {
    const isSame = ({ code }: Loaded, i: number): boolean => {
      const entry = entryOf(paths[i]!);
      return code.files.every(({ path, bytes }, at) =>
        readFileSync(at === 0 ? entry : join(dirname(entry), path)).equals(bytes),
      );
    };
    try {
      return paths.length !== this.#loaded.length || !this.#loaded.every(isSame);
    } catch {
      // A file is gone.
      return true;
    }
  }

  /** A replica may still execute a block, so its end is awaited first. Never rejects. */
  async close(): Promise<void> {
    const warn = (error: unknown): void =>
      this.#log({ level: 'warn', code: 'STOP_FAILED', message: `A plugin did not close${causeOf(error)}` });
    await within(CLOSE_MS, () => this.#running).catch(warn);
    await Promise.all(this.#loaded.map(({ service }) => within(CLOSE_MS, () => service.close?.()).catch(warn)));
    if (this.#temporary !== undefined) rmSync(this.#temporary, { recursive: true, force: true });
  }
}

/** Continues a sentence with the place, the code and the message of an error. */
function causeOf(error: unknown): string {
  return `${pluginPlaceOf(error)}: ${isPqError(error) ? `${error.code}: ` : ''}${errorText(error)}`;
}

async function within(limitMs: number, work: () => unknown): Promise<unknown> {
  const late = Promise.withResolvers();
  const timer = setTimeout(() => late.reject(new Error(`It needed more than ${limitMs / 1000} seconds.`)), limitMs);
  try {
    return await Promise.race([work(), late.promise]);
  } finally {
    clearTimeout(timer);
  }
}
