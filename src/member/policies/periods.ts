/** The policies that this node has judged by, and their times. Each change is a file `TIME-ID-FILESID.policy`, and none is ever deleted. */

import { existsSync } from 'node:fs';
import type { Policy } from '../../agent/policy.ts';
import { ArchiveDirectory, type ArchiveDisk } from '../../store/archive-disk.ts';
import { readJson, writeJson } from '../../store/json-file.ts';

const NAME = /^(\d{15})-([0-9a-f]{16})-([0-9a-f]{16})\.policy$/;

export interface Period {
  readonly policy: Policy;
  /** Milliseconds since 1970, by this node's clock. */
  readonly fromMs: number;
  /** Absent while the policy is in use. */
  readonly untilMs?: number | undefined;
}

interface Entry {
  readonly name: string;
  readonly fromMs: number;
  /** The beginnings of the policy's ids, as votes show them. */
  readonly id: string;
  readonly filesId: string;
}

/** The policy that the node of this folder has used last. */
export function lastPolicyIn(folder: string): Policy | undefined {
  return withPeriods(folder, (periods) => periods.at(Number.POSITIVE_INFINITY)?.policy);
}

/** Undefined if the folder is missing. */
export function withPeriods<Result>(folder: string, read: (periods: Periods) => Result): Result | undefined {
  if (!existsSync(folder)) return undefined;
  using disk = new ArchiveDirectory(folder);
  return read(new Periods(disk));
}

const hasQuestions = ({ models }: Policy): boolean => models.some(({ question }) => question !== undefined);

export class Periods {
  readonly #disk: ArchiveDisk;
  /** Oldest first. */
  readonly #entries: Entry[];

  constructor(disk: ArchiveDisk) {
    this.#disk = disk;
    this.#entries = disk
      .names()
      .sort()
      .flatMap((name) => {
        const [, time, id, filesId] = NAME.exec(name) ?? [];
        return id === undefined ? [] : [{ name, fromMs: Number(time), id, filesId: filesId! }];
      });
  }

  /** Notes that a policy is in use. If it was the last one before too, its period goes on. Throws the errors of the disk. */
  begin(policy: Policy, nowMs: number): void {
    const last = this.#entries.at(-1);
    const [id, filesId] = [policy.id.slice(0, 16), policy.filesId.slice(0, 16)];
    if (last?.id === id) {
      const stored = readJson<Policy>(this.#disk, last.name);
      if (stored === undefined) writeJson(this.#disk, last.name, policy);
      // An earlier release has stored no questions. A whole file is never written again, so they get a new one.
      if (stored === undefined || hasQuestions(stored) || !hasQuestions(policy)) return;
    }
    const fromMs = Math.max(nowMs, (last?.fromMs ?? 0) + 1);
    const name = `${String(fromMs).padStart(15, '0')}-${id}-${filesId}.policy`;
    writeJson(this.#disk, name, policy);
    this.#entries.push({ name, fromMs, id, filesId });
  }

  /** The periods of the policies whose ids begin with this text, oldest first. A damaged file is left out. */
  all(beginning: string): Period[] {
    return this.#entries.flatMap(({ id, name, fromMs }, i) => {
      const policy = id.startsWith(beginning.slice(0, id.length)) ? readJson<Policy>(this.#disk, name) : undefined;
      return policy?.id.startsWith(beginning) ? { policy, fromMs, untilMs: this.#entries[i + 1]?.fromMs } : [];
    });
  }

  /** The period at a time, or else the first one. */
  at(timeMs: number): Period | undefined {
    const entry = this.#entries.findLast(({ fromMs }) => fromMs <= timeMs) ?? this.#entries[0];
    return entry && this.find(entry.id, Math.max(timeMs, entry.fromMs));
  }

  /**
   * The period of a vote that shows this id, and was decided at `timeMs`. An id that covers only files comes from before the first
   * period, so the first policy with these files is the nearest to it.
   */
  find(id: string, timeMs: number): Period | undefined {
    const own = this.#entries.filter((entry) => entry.id === id);
    const begun = own.filter(({ fromMs }) => fromMs <= timeMs).reverse();
    for (const entry of [...begun, ...own, ...this.#entries.filter(({ filesId }) => filesId === id)]) {
      const policy = readJson<Policy>(this.#disk, entry.name);
      const untilMs = this.#entries[this.#entries.indexOf(entry) + 1]?.fromMs;
      if (policy !== undefined) return { policy, fromMs: entry.fromMs, untilMs };
    }
    return undefined;
  }
}
