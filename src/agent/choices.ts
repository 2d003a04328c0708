/** The operator and each plugin configure the same agent. It remembers who has chosen what, so that nobody erases the settings of another. */
import { type AgentConfig, changedConfig, DEFAULT_AGENT_CONFIG } from './config.ts';
import type { Confidence } from './thresholds.ts';

/** One setting, or its entry for one kind. */
export interface Choice {
  /** Undefined for the operator's settings, and for a program's. */
  readonly plugin: string | undefined;
  readonly name: string;
  readonly kind?: string;
  readonly value: number | object;
}

/** A change replaces its author's entries for the kinds that it names, or for all with `{}`. The operator's `thresholds` always replace all. Throws like {@link changedConfig}. */
export function withChanges(choices: readonly Choice[], changes: object, plugin?: string): Choice[] {
  const checked = changedConfig(DEFAULT_AGENT_CONFIG, changes);
  const added = Object.keys(changes).flatMap((name): Choice[] => {
    const value = checked[name as keyof AgentConfig]!;
    const byKind = Object.entries(value).map(([kind, entry]) => ({ plugin, name, kind, value: { [kind]: entry } }));
    return (plugin === undefined && name === 'thresholds') || byKind.length === 0 ? [{ plugin, name, value }] : byKind;
  });
  const isReplaced = (old: Choice): boolean =>
    old.plugin === plugin && added.some(({ name, kind = old.kind }) => name === old.name && kind === old.kind);
  return [...choices.filter((old) => !isReplaced(old)), ...added];
}

export function confidenceOf(choices: readonly Choice[]): Confidence {
  const tightens = choices.some(({ name }) => name === 'confidenceThreshold');
  return { confidenceThreshold: configOf(choices).confidenceThreshold, tightens };
}

/** If two choices name the same setting and kind, the later one counts. */
export function configOf(choices: readonly Choice[]): AgentConfig {
  const chosen: Record<string, Choice['value']> = {};
  for (const { name, value } of choices)
    chosen[name] = typeof value === 'object' ? { ...(chosen[name] as object), ...value } : value;
  return { ...DEFAULT_AGENT_CONFIG, ...chosen };
}
