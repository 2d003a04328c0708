import type { Agent } from './agent.ts';
import type { OwnNode } from './own-node.ts';

/** The argument of a {@link Plugin}. */
export interface PluginContext {
  /** Its node has not started, and it does not have the models and rules of the settings yet. */
  readonly agent: Agent;
  /** A folder for the plugins' own files. It is in the home, but `pq doctor` and `pq rehearse` give a temporary one. */
  readonly dataFolder: string;
}

/** The part of a plugin that runs beside the validator. A `Replica` is one. */
export interface PluginService {
  /** Called when the node has started. If it throws, the validator reports `PLUGIN_STOPPED`, and the plugin's checks and modules fail. */
  run?(node: OwnNode): unknown;
  /** Called when the node has stopped. It has five seconds. */
  close?(): unknown;
}

/** The default export of a file in the setting `plugins`. It adds modules, models or a replica to the agent. */
export type Plugin = (
  context: PluginContext,
) => PluginService | void | Promise<PluginService | undefined> | Promise<void>;
