/**
 * Joins a member's own thresholds with those in the file of `--rules`. A record must pass both sets: release 0.8.0 took only the first, and
 * 0.9.0 preferred the second, so either order would approve records that one of them stops.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Thresholds, ThresholdsByKind } from '../../agent/thresholds.ts';
import { entryFor } from '../../records/proposals.ts';
import { type Given, parseSettings, type Settings } from '../../validator/settings.ts';

const NAMES = ['thresholds', 'confidenceThreshold'] as const;

interface Own {
  /** The settings from options, variables and the home. */
  readonly given: readonly Given[];
  /** The path of the home's config.yaml. */
  readonly config: string | undefined;
}

interface RulesFile {
  readonly file: Readonly<Record<string, unknown>>;
  readonly path: string;
}

/** The stricter values, wherever the two sets differ. An option that names the same kind or setting as the file replaces it. */
export function joinThresholds({ given, config }: Own, { file, path }: RulesFile): Given[] {
  const stated = NAMES.filter((name) => file[name] !== undefined);
  if (stated.length === 0) return [];
  const ofFile = parseSettings(stated.map((name) => ({ name, values: [file[name]], source: path })));
  const ownGiven = given.filter(({ name }) => NAMES.some((each) => each === name));
  const own = parseSettings(ownGiven);
  const ofOptions = parseSettings(ownGiven.filter(({ source }) => source !== config));
  const joined: Given[] = [];
  const add = (name: Given['name'], value: unknown, what: string): void => {
    const warning = `${path} and this member's own settings differ in ${what}, so a record must pass both. Keep one set.`;
    joined.push({ name, values: [value], source: path, warning });
  };
  const lower = lowerThresholds(own, ofFile.thresholds ?? {}, ofOptions.thresholds ?? {});
  const kinds = Object.keys(lower);
  if (kinds.length > 0) add('thresholds', lower, `the thresholds for ${kinds.join(', ')}`);
  const confidences = [own, ofFile].flatMap(({ confidenceThreshold }) => confidenceThreshold ?? []);
  if (new Set(confidences).size > 1 && ofOptions.confidenceThreshold === undefined)
    add('confidenceThreshold', Math.max(...confidences), 'confidenceThreshold');
  return joined;
}

function lowerThresholds(own: Settings, ofFile: ThresholdsByKind, ofOptions: ThresholdsByKind): ThresholdsByKind {
  const lower: [string, Thresholds][] = [];
  for (const [kind, pair] of Object.entries(ofFile)) {
    const ownPair = entryFor(own.thresholds ?? {}, kind);
    const other = ownPair ?? pairOf(own.confidenceThreshold);
    if (other === undefined || Object.hasOwn(ofOptions, kind)) continue;
    const both = {
      approveBelow: Math.min(pair.approveBelow, other.approveBelow),
      rejectAbove: Math.min(pair.rejectAbove, other.rejectAbove),
    };
    // A member may keep `confidenceThreshold` for its other kinds, so that differs only where it changes the file's pair.
    if (!isDeepStrictEqual(pair, ownPair ?? both)) lower.push([kind, both]);
  }
  return Object.fromEntries(lower);
}

/** The rounding keeps 1 − 0.9 from showing as 0.09999999999999998. */
function pairOf(confidence: number | undefined): Thresholds | undefined {
  if (confidence === undefined) return undefined;
  return { approveBelow: Number((1 - confidence).toPrecision(12)), rejectAbove: confidence };
}
