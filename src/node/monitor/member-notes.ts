/** The note that a validator adds to its reports on signing. Earlier releases send none, and ignore it. None of this is an input of the consensus. */

import { utf8 } from '../../common/bytes.ts';
import { parseJson } from '../../common/json.ts';
import { ANY_KIND, KIND_NAME, PROTOCOL_DATA } from '../../records/proposals.ts';

/** `REVIEW_ONLY`: it has no model or rule for the kind, but its people review it. Release 0.3.0 reads `NO_SCORES` as no hindrance. */
const HINDRANCES = ['MODEL_UNREACHABLE', 'WINDOWS_UNKNOWN', 'REVIEW_ONLY', 'NO_SCORES'] as const;
export type Hindrance = (typeof HINDRANCES)[number];

export interface MemberNote {
  /** The kinds that it judges, each with the reason why it approves none now, or null. {@link ANY_KIND} stands for all other kinds. */
  readonly kinds: ReadonlyMap<string, Hindrance | null>;
  /** True while its blocks have commit time, and not the time of its clock. */
  readonly followsCommits: boolean;
}

/** A note names at most so many kinds, and claims to judge all others. */
const MAX_KINDS = 64;
const MAX_NOTE_BYTES = 8192;

/** True for the kinds of data that clients send. */
export function isClientKind(kind: string): boolean {
  return kind === ANY_KIND || kind === PROTOCOL_DATA.OTHER || KIND_NAME.test(kind);
}

export function encodeNote({ kinds, followsCommits }: MemberNote): Uint8Array {
  const named = kinds.size <= MAX_KINDS ? [...kinds] : [...[...kinds].slice(0, MAX_KINDS - 1), [ANY_KIND, null]];
  return utf8(JSON.stringify({ kinds: named, followsCommits }));
}

/** Undefined if there is no note that this release can read. */
export function decodeNote(bytes: Uint8Array): MemberNote | undefined {
  if (bytes.length === 0 || bytes.length > MAX_NOTE_BYTES) return undefined;
  try {
    const { kinds, followsCommits } = parseJson(new TextDecoder().decode(bytes)) as Record<string, unknown>;
    if (!Array.isArray(kinds) || kinds.length > MAX_KINDS) return undefined;
    if (!kinds.every(([kind]) => typeof kind === 'string' && isClientKind(kind))) return undefined;
    return {
      kinds: new Map(kinds.map(([kind, why]) => [kind, HINDRANCES.find((each) => each === why) ?? null])),
      followsCommits: followsCommits === true,
    };
  } catch {
    return undefined;
  }
}
