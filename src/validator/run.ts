/** The life of a validator that a command runs: its plugins, reloads, new keys and table. Signals and printing are left to the command. */

import { existsSync } from 'node:fs';
import { isPqError, PqError } from '../common/errors.ts';
import { homePaths } from '../disk/home-layout.ts';
import { policyNoteOf } from '../home/policy-note.ts';
import { type Actor, auditOf, processUser } from '../node/audit-log.ts';
import { ProblemLog } from '../node/monitor/problem-log.ts';
import { errorText } from '../records/budget.ts';
import { policyAdvice } from '../records/policy-check.ts';
import { PluggedValidator } from './plugins/plugged-validator.ts';
import { POLICY_LOOK_MS, PolicyFiles } from './policy/policy-files.ts';
import type { ReloadResult } from './policy/reload.ts';
import { noteId } from './policy/sources.ts';
import type { Settings } from './settings.ts';
import type { Validator, ValidatorConfig } from './start.ts';
import { type TableReader, teachNode } from './teaching.ts';

export interface RunOptions {
  /** Reads the settings again. `folder`: the folder of the policy that a reload chooses. */
  readonly readSettings: (folder?: string) => Settings;
  /** Is called after a start or reload has taken the policy of `readSettings`. It makes a chosen folder last. */
  readonly onPolicy?: (folder?: string) => void;
  readonly readTable: TableReader;
  /** Files of settings beside the home's config.yaml, such as that of `--rules`. */
  readonly sources?: readonly string[];
  /** With it, the validator takes agreed keys by itself, and calls this afterwards. */
  readonly onNewKeys?: (validator: Validator) => void;
}

export interface Run {
  readonly started: Promise<Validator>;
  /** Waits for the start, and for earlier reloads. */
  reload(
    actor: Actor,
    forced?: readonly string[],
    folder?: string,
  ): Promise<Omit<ReloadResult, 'isReplaced'> & { readonly warnings: string[] }>;
  /** Tells the effect of a reload. It changes nothing, and neither log gets a line. */
  tryReload(forced: readonly string[], folder?: string): Promise<ReloadResult>;
  /** Call it once the start is announced, because a long table takes time. Throws `RECORD_…`. */
  teach(): Promise<void>;
}

export function runValidator(
  config: ValidatorConfig,
  { readSettings, readTable, sources = [], onNewKeys, onPolicy }: RunOptions,
): Run {
  const { home, log } = config;
  const file = homePaths(home).config;
  const files = new PolicyFiles([...new Set([file, ...sources.filter(existsSync)])], readSettings);
  const teach = async (): Promise<void> => teachNode((await started).node.service, config, readTable);
  const announce = async (validator: Validator): Promise<void> => {
    onNewKeys?.(validator);
    await teach();
  };
  // A reload needs a running node, so the change of keys takes its turn among the reloads.
  const onAgreed: ValidatorConfig['onAgreed'] = (keys) => {
    const take = async (validator: Validator): Promise<void> => {
      log({
        level: 'info',
        code: 'NEW_KEYS',
        message: 'The members have agreed to the new keys, so this validator takes them.',
      });
      if (!(await validator.takeKeys(keys))) return;
      plugged.attach(validator);
      watch(validator);
      // It may read a table that has changed since the start, and that must not stop a member.
      await announce(validator).catch((error: unknown) =>
        log({ level: 'warn', code: isPqError(error) ? error.code : 'NEW_KEYS', message: errorText(error) }),
      );
    };
    reloading = reloading.then(() => started.then(take, () => undefined));
  };
  const audit = auditOf(home, log);
  const plugged = new PluggedValidator({ ...config, problems: () => files.problems, onAgreed: onNewKeys && onAgreed });
  const started = plugged.start().then(async (validator) => {
    try {
      const last = policyNoteOf(home)?.id;
      const { id } = config.agent.policy;
      // The entry comes before the note, so that a crash between them cannot hide the change.
      if (last !== undefined && !id.startsWith(last)) {
        const message = `This validator starts with the policy ${id.slice(0, 16)}, and its last one was ${last}. If that is not meant, compare the two with pq policy show.`;
        log({ level: 'warn', code: 'POLICY_DIFFERS', message });
        await audit({ subject: 'reloads', action: 'started', ...processUser(), details: { policy: id, before: last } });
      }
      onPolicy?.();
    } catch (error) {
      await validator.stop({ drain: false });
      throw error;
    }
    return validator;
  });
  let hadFile = existsSync(file);
  const readWhole = (isDry: boolean, folder: string | undefined): Settings => {
    if (hadFile && !existsSync(file))
      throw new PqError('CONFIG_GONE', `${file} is gone. Put it back, or make it empty to use the defaults.`, { file });
    if (!isDry) hadFile = existsSync(file);
    return readSettings(folder);
  };
  // Reloads take turns, or one that reads a long list could end after a later one, and undo it.
  let reloading: Promise<unknown> = Promise.resolve();
  const reload: Run['reload'] = async (actor, forced = [], folder = undefined) => {
    const validator = await started;
    const turn = reloading.then(async () => {
      const stamps = files.stamps();
      const result = await plugged.reload(() => readWhole(false, folder), validator, { forced, isDry: false });
      try {
        if (!result.isReplaced) {
          files.refused(stamps);
          if (result.awaitsRestart && folder !== undefined) onPolicy?.(folder);
          noteId(home, config.agent.policy.id);
          return result;
        }
        onPolicy?.(folder);
        files.reloaded(folder === undefined ? stamps : files.stampsAfterMove());
        return result;
      } catch (error) {
        const message = `The home cannot note this policy (${errorText(error)}), so reload again before any restart. ${result.message}`;
        return { ...result, code: 'MODEL_KEPT' as const, message };
      }
    });
    reloading = turn;
    const { isReplaced, awaitsRestart: _, ...result } = await turn;
    await validator.node.service.reasons.settled();
    log({ level: result.code === 'MODEL_RELOADED' ? 'info' : 'error', ...result });
    const advice = isReplaced ? policyAdvice(config.agent.readers.policy) : [];
    for (const message of advice) log({ level: 'warn', code: 'POLICY_DOUBTFUL', message });
    await audit({
      subject: 'reloads',
      action: 'requested',
      ...actor,
      details: { result: result.code, force: forced.length > 0, ...(folder !== undefined && { folder }) },
    });
    return { ...result, warnings: advice.map((message) => `warn POLICY_DOUBTFUL: ${message}`) };
  };
  const tryReload: Run['tryReload'] = async (forced, folder) => {
    const validator = await started;
    const turn = reloading.then(() =>
      plugged.reload(() => readWhole(true, folder), validator, { forced, isDry: true }),
    );
    reloading = turn;
    return turn;
  };
  const watch = ({ node }: Validator): void => {
    const problems = new ProblemLog(log);
    const looking = setInterval(() => {
      files.look();
      plugged.look();
      problems.lookIfDue(() => node.status().problems ?? []);
    }, POLICY_LOOK_MS).unref();
    void node.stopping.then(() => clearInterval(looking));
  };
  // The command reports a failed start.
  void started.then(watch, () => undefined);
  return { started, reload, tryReload, teach };
}
