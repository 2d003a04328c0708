import { LocalNode } from './local-node.ts';
import type { OwnNode } from './own-node.ts';
import { Adoptions, watchUnconfirmed } from './shared-models.ts';
import type { Validator, ValidatorConfig } from './start.ts';
import { keepMsOf } from './unworkable-settings.ts';

/** Gives the agent its node. No public file exports this, because its types would bring those of Node.js into users' programs. */
export function attachedNode(
  validator: Validator,
  { agent, genesis, settings, log }: Pick<ValidatorConfig, 'agent' | 'genesis' | 'settings' | 'log'>,
): OwnNode {
  const node = new LocalNode(validator, genesis, log);
  const { reasons, learning, terms } = validator.node.service;
  agent.attach(node, reasons.references(), new Adoptions(learning, log), keepMsOf(settings, terms));
  const kinds = agent.untrainedModels().map(({ kind }) => kind);
  watchUnconfirmed(agent, kinds, validator.node.service, log);
  return node;
}
