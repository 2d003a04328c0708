/** Notices that the files of a validator's policy have changed since it read them. Until a reload, a new entry of a list stops nothing. */
import { statSync } from 'node:fs';
import { basename } from 'node:path';
import { isPqError } from '../../errors.ts';
import type { Settings } from '../../library/settings.ts';
import type { Log } from '../../node/log.ts';
import { filesNamedIn } from './setting-files.ts';

/** Time between two looks at the files, milliseconds. */
export const POLICY_LOOK_MS = 1000;
/** The log waits for so many looks, because a reload usually follows a change. */
export const POLICY_QUIET_LOOKS = 10;
export const POLICY_CHANGED = 'POLICY_CHANGED';

/** For the settings and for each of their files, a text that changes with it. */
export type PolicyStamps = ReadonlyMap<string, string>;

export class PolicyFiles {
  readonly #sources: readonly string[];
  readonly #readSettings: () => Settings;
  readonly #log: Log;
  readonly #advice: string;
  /** The settings that a reload takes. They are parsed again only after a change of their sources. */
  #settings: { readonly stamp: string; readonly text: string; readonly files: readonly string[] } | undefined;
  #loaded: PolicyStamps;
  #changed: readonly string[] = [];
  #looks = 0;

  /** Make it before the policy is read. `sources`: the files that the settings come from. */
  constructor(sources: readonly string[], readSettings: () => Settings, log: Log, advice = 'Run pq model reload.') {
    this.#sources = sources;
    this.#readSettings = readSettings;
    this.#log = log;
    this.#advice = advice;
    this.#loaded = this.stamps();
  }

  /** Sentences for the status. */
  get doubts(): string[] {
    return this.#changed.length === 0 ? [] : [`${POLICY_CHANGED}: ${this.#message}`];
  }

  get #message(): string {
    const names = this.#changed.map((path) => basename(path)).join(', ');
    return `This validator has not read the changes of these files: ${names}. ${this.#advice}`;
  }

  stamps(): PolicyStamps {
    const stamp = this.#sources.map(stampOf).join();
    if (this.#settings?.stamp !== stamp) this.#settings = { stamp, ...this.#policySettings() };
    const { text, files } = this.#settings;
    return new Map([
      [this.#sources.map((path) => basename(path)).join(' or '), text],
      ...files.map((file) => [file, stampOf(file)] as const),
    ]);
  }

  /** `stamps`: those from just before the reload. */
  reloaded(stamps: PolicyStamps): void {
    this.#loaded = stamps;
    [this.#changed, this.#looks] = [[], 0];
  }

  look(): void {
    const isChanged = ([path, stamp]: [string, string]): boolean => (this.#loaded.get(path) ?? stamp) !== stamp;
    const changed = [...this.stamps()].filter(isChanged).map(([path]) => path);
    if (changed.join() !== this.#changed.join()) this.#looks = 0;
    this.#changed = changed;
    if (changed.length > 0 && ++this.#looks === POLICY_QUIET_LOOKS)
      this.#log({ level: 'warn', code: POLICY_CHANGED, message: this.#message });
  }

  #policySettings(): { text: string; files: string[] } {
    try {
      const { models = [], shadowModels = [], review = {}, ...more } = this.#readSettings();
      const { thresholds, confidenceThreshold, windows, schemas, rules, lists } = more;
      const all = [...models, ...shadowModels, ...Object.values(review).flatMap((each) => each.models ?? [])];
      const policy = { models: all, voting: models, thresholds, confidenceThreshold, windows, schemas, rules, lists };
      const cards = all.map((file) => `${file}.json`);
      return { text: JSON.stringify(policy), files: [...filesNamedIn(policy).map(({ path }) => path), ...cards] };
    } catch (error) {
      // Settings that cannot be read are not the loaded ones. A reload says what is wrong with them.
      if (isPqError(error) || (error as NodeJS.ErrnoException).syscall !== undefined) return { text: '', files: [] };
      throw error;
    }
  }
}

function stampOf(file: string): string {
  try {
    // Some deployments give every file the same time of modification. A replaced file still has another inode.
    const { ino, mtimeMs, size } = statSync(file);
    return `${ino} ${mtimeMs} ${size}`;
  } catch (error) {
    return String((error as NodeJS.ErrnoException).code);
  }
}
