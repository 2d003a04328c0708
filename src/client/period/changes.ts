/** The changes of the committee and the terms within a period, in words. */
import type { Amendment } from '../../app/amendment.ts';
import { amendmentWords } from '../../app/amendment-words.ts';
import { BoundedMap } from '../../common/bounded-map.ts';
import { concatBytes, equalBytes, toHex } from '../../common/bytes.ts';
import { parseJson } from '../../common/json.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import { identifyProposal } from '../../protocol/blocks/proposal.ts';
import { hashesIn, membersAfterAmendment, partIn } from '../../protocol/committee/amendment-parts.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import { PARAMETER_NAMES } from '../../protocol/committee/genesis.ts';
import { readUpgrade, UPGRADE_KIND } from '../../protocol/committee/upgrade.ts';
import { type DecisionLine, isAccepted, timeText } from './lines.ts';

/** A change of the committee or the terms. The proofs cover every field. */
export interface PeriodChange {
  /** The time of the commit that has ended the previous epoch, in ISO 8601. */
  readonly time: string;
  /** The epoch that the change begins. */
  readonly epoch: number;
  readonly words: string;
}

/** As `pq keys show` names a key. */
const KEY_HASH_BYTES = 16;
/** Parts of amendments that stay in memory. A forged file can have any number. */
const MAX_PIECES = 4096;

export class PeriodChanges {
  readonly #kernels: Kernels;
  /** The pieces of the texts of amendments, by their hashes. A quorum has approved each. */
  readonly #pieces = new BoundedMap<string, Uint8Array>(MAX_PIECES);
  /** The hashes of each amendment's pieces, by the commit of its last part. */
  readonly #lastParts = new BoundedMap<number, string[]>(MAX_PIECES);

  constructor(kernels: Kernels) {
    this.#kernels = kernels;
  }

  /** Takes a line that has the bytes of its proposal. True if it is an approved part of an amendment. */
  takePart({ decided, commit }: DecisionLine, bytes: Uint8Array): boolean {
    const { proposal } = identifyProposal(this.#kernels, bytes);
    const part = proposal.kind === UPGRADE_KIND && isAccepted(decided) ? partIn(readUpgrade(proposal)) : undefined;
    if (part === undefined) return false;
    this.#pieces.set(toHex(this.#kernels.sha3_256(part.bytes)), part.bytes);
    if (part.isLast) this.#lastParts.set(commit, hashesIn(part).map(toHex));
    return true;
  }

  /** The change that leads from one committee to the next. Ask only when the whole file is verified. */
  between(before: Committee, after: Committee): PeriodChange {
    const { index, timestampMs } = after.origin;
    const members = this.#membersWords(before, after);
    const parameters = PARAMETER_NAMES.filter((name) => before.parameters[name] !== after.parameters[name]);
    const isAmendment =
      members.length === 0 &&
      parameters.length === 1 &&
      after.parameters.maxExpiryMs === membersAfterAmendment(before).parameters.maxExpiryMs;
    const values = parameters.map((name) =>
      name === 'leadersPerRound' && before.rules !== after.rules
        ? `consensus is ${after.rules}`
        : `${name} is ${after.parameters[name]}`,
    );
    const words = isAmendment ? this.#amendmentWords(index) : [...members, ...values].join(', ');
    return { time: timeText(timestampMs), epoch: after.epoch, words };
  }

  #membersWords(before: Committee, after: Committee): string[] {
    const keyOf = (key: Uint8Array): string => toHex(this.#kernels.sha3_256(key).subarray(0, KEY_HASH_BYTES));
    const left = before.validators.filter(({ name }) => !after.validators.some((each) => each.name === name));
    const others = after.validators.flatMap(({ name, stake, publicKey }) => {
      const was = before.validators.find((each) => each.name === name);
      if (was === undefined) return `${name} joins with stake ${stake} and key ${keyOf(publicKey)}`;
      return [
        ...(was.stake === stake ? [] : [`stake of ${name} is ${stake}`]),
        ...(equalBytes(was.publicKey, publicKey) ? [] : [`${name} gets the new key ${keyOf(publicKey)}`]),
      ];
    });
    return [...others, ...left.map(({ name }) => `${name} leaves`)];
  }

  #amendmentWords(commit: number): string {
    const pieces = this.#lastParts.get(commit)?.map((hash) => this.#pieces.get(hash));
    if (!pieces?.every((piece) => piece !== undefined)) return 'the terms are amended, and this file lacks the text';
    return amendmentWords(parseJson(new TextDecoder().decode(concatBytes(...pieces))) as Amendment);
  }
}
