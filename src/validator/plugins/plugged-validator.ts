/** Carries the plugins of a validator through its start, its reloads and its new keys. */

import { resolve } from 'node:path';
import type { Model } from '../../agent/model.ts';
import type { Policy } from '../../agent/policy.ts';
import { PqError } from '../../common/errors.ts';
import { PLUGIN_DATA } from '../../disk/home-layout.ts';
import { knownTerms } from '../../home/known-terms.ts';
import type { Problem } from '../../node/problem.ts';
import { attachedNode } from '../attached-node.ts';
import type { OwnNode } from '../own-node.ts';
import { type ReloadResult, reload } from '../policy/reload.ts';
import type { ReloadMode } from '../policy/review-models.ts';
import type { Settings } from '../settings.ts';
import { requireShared } from '../shared-models.ts';
import { startValidator, type Validator, type ValidatorConfig } from '../start.ts';
import { Plugins } from './plugins.ts';

const CHANGED = 'The plugins have changed, and their old code runs until you restart the validator.';
const AFTER_START = 'That start takes the new policy. If lists have changed too, reload once more after the start.';
const NOT_REREAD = "The plugins' models were not read again: restart the validator if their files have changed.";

export class PluggedValidator {
  /** The node that the plugins have got. Undefined without plugins. */
  node: OwnNode | undefined;
  readonly #config: ValidatorConfig;
  readonly #plugins: Plugins;
  /** The plugins that the settings named when they were last read. */
  #paths: Settings['plugins'];
  #hasChanged = false;
  /** A plugin may add a model at any time. So a reload replaces these models, and keeps all others. */
  #ofSettings = new Set<Model>();

  readonly #isClaimed: boolean;

  constructor(config: ValidatorConfig, { isClaimed = false } = {}) {
    this.#isClaimed = isClaimed;
    this.#config = config;
    this.#plugins = new Plugins(config.log);
    this.#paths = config.settings.plugins;
  }

  async start(): Promise<Validator> {
    const validator = await this.#open().catch(async (error: unknown) => {
      await Promise.all([this.#config.agent.close(), this.#plugins.close()]);
      throw error;
    });
    this.attach(validator);
    // A plugin's `run` may wait for the end of its node, so the plugins close after the validator.
    const exited = validator.exited.finally(() => this.#plugins.close());
    return {
      ...validator,
      get node() {
        return validator.node;
      },
      exited,
      stop: (options) => validator.stop(options).finally(() => exited),
    };
  }

  async #open(): Promise<Validator> {
    const { agent, home, genesis, problems, log } = this.#config;
    const plugins = this.#plugins;
    const builtIn = agent.policy.modules.length;
    await plugins.load(this.#paths, agent, resolve(home, PLUGIN_DATA));
    for (const model of agent.untrainedModels()) requireShared(model, knownTerms(genesis, home), log);
    if (this.#paths?.length)
      log({ level: 'info', code: 'PLUGINS', message: loadedText(this.#paths, agent.policy, builtIn) });
    const own = this.#models();
    const changed: Problem = { code: 'POLICY_CHANGED', level: 'warn', about: 'plugins', message: CHANGED };
    const validator = await startValidator({
      ...this.#config,
      problems: () => [...(problems?.() ?? []), ...plugins.problems, ...(this.#hasChanged ? [changed] : [])],
      // A replica and an agent's training data end with their node, and new keys come with a new node.
      stopsForNewKeys: plugins.hasServices || agent.untrainedModels().length > 0,
    });
    this.#ofSettings = this.#models().difference(own);
    // A plugin's replica runs only with a claimed agent. `startNode` has claimed its own already.
    if (!this.#isClaimed) agent.claim();
    return validator;
  }

  /** Gives the plugins the validator's present node. */
  attach(validator: Validator): void {
    if (!this.#config.settings.plugins?.length) return;
    this.node = attachedNode(validator, this.#config);
    this.#plugins.run(this.node, validator.node.stopping);
  }

  look(): void {
    this.#hasChanged = this.#plugins.differFrom(this.#paths);
  }

  /** `awaitsRestart`: the settings name other plugins, which only a start can load. */
  async reload(
    readSettings: () => Settings,
    validator: Validator,
    mode: ReloadMode,
  ): Promise<ReloadResult & { readonly awaitsRestart?: boolean }> {
    let paths = this.#paths;
    let isRead = false;
    const read = (): Settings => {
      const settings = readSettings();
      paths = settings.plugins;
      isRead = true;
      // The other parts alone could lack a rule that has moved into a plugin.
      if (!mode.isDry && this.#plugins.differFrom(paths))
        throw new PqError('POLICY_CHANGED', `${CHANGED} ${AFTER_START}`);
      return settings;
    };
    const own = this.#models().difference(this.#ofSettings);
    const result = await reload(this.#config, read, validator, mode, own);
    if (mode.isDry)
      return this.#plugins.differFrom(paths)
        ? { ...result, code: 'MODEL_KEPT', message: `${CHANGED} ${result.message}` }
        : result;
    this.#paths = paths;
    this.#ofSettings = this.#models().difference(own);
    this.look();
    if (!result.isReplaced) return { ...result, awaitsRestart: isRead && this.#hasChanged };
    return own.size === 0 ? result : { ...result, message: `${result.message} ${NOT_REREAD}` };
  }

  #models(): Set<Model> {
    const { agent } = this.#config;
    return new Set([...agent.models(), ...agent.shadowModels()]);
  }
}

/** `builtIn`: the number of modules that the command itself has added before. */
function loadedText(paths: readonly string[], { models, modules }: Policy, builtIn: number): string {
  const parts = [
    ...modules
      .slice(builtIn)
      .map(
        ({ name, kinds, isCheck }) =>
          `the ${isCheck ? 'check' : 'module'} ${name} for ${kinds?.join(' and ') ?? 'every kind'}`,
      ),
    ...models.map(({ name, kind }) => `the model ${name} for ${kind}`),
  ];
  return `The code of ${paths.join(', ')} has added ${parts.join(', ') || 'no module and no model'}.`;
}
