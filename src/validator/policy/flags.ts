/** Turns the flags of a command without a home into the settings of one member's policy. They join as those of `pq start` do. */

import { givenSettings, readPolicyFolder } from '../given-settings.ts';
import { POLICY_SETTINGS, parseSettings, type SettingName, type Settings } from '../settings.ts';

/** Each flag stands under the name of its setting. `rules` may name a file. */
export type PolicyFlags = { readonly [Name in SettingName]?: unknown } & {
  /** The folder of `--policy`. */
  readonly policy?: string | undefined;
  /** For each member, its own models. */
  readonly members?: readonly (readonly string[])[];
};

/** Adds the flags to the folder of `--policy`. `member` counts from 0. `needed`: see {@link givenSettings}. Throws `HOME_MISSING` and `CONFIG_…`. */
export function policySettings(
  { policy, members = [], ...given }: PolicyFlags,
  member: number,
  needed: readonly SettingName[],
): Settings {
  if (policy !== undefined) readPolicyFolder(policy);
  const flags: PolicyFlags = { ...given, models: [given.models ?? [], members[member] ?? []].flat() };
  const options = POLICY_SETTINGS.flatMap((name) =>
    [flags[name] ?? []].flat().length === 0 ? [] : [[name, flags[name]]],
  );
  const all = givenSettings(policy, Object.fromEntries(options), {}, { needed });
  return parseSettings(all.filter(({ name }) => POLICY_SETTINGS.includes(name)));
}

/** The flag `--schema` of a table also serves the one mask that it can mean, if the settings have no schema for that. */
export function withMaskSchema(
  settings: Settings,
  flags: { readonly kind?: string; readonly schema?: string },
): Settings {
  const [kind, other] = Object.keys(settings.masks ?? {}).filter((each) => each === (flags.kind ?? each));
  if (flags.schema === undefined || kind === undefined || other !== undefined) return settings;
  return { ...settings, schemas: { [kind]: flags.schema, ...settings.schemas } };
}
