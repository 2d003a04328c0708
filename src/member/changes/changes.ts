/**
 * This folder keeps the proposed changes of the committee and the terms, so that every operator sees them and can approve them without a
 * file. It reads the blocks, because a decision lacks the votes that came after it. Nothing here is agreed. It may import `src/node`.
 */
import { requireValid } from '../../app/amendment.ts';
import { amendmentWords } from '../../app/amendment-words.ts';
import type { TermsStatus } from '../../app/terms.ts';
import type { ChangeBodies, ProposedChange } from '../../client/messages.ts';
import { BoundedMap } from '../../common/bounded-map.ts';
import { equalBytes, toHex, utf8 } from '../../common/bytes.ts';
import { isPqError } from '../../common/errors.ts';
import { indexesWhere } from '../../common/indexes.ts';
import { parseJson } from '../../common/json.ts';
import type { ConsensusEvent } from '../../consensus/events.ts';
import { sha3_256 } from '../../crypto/bytes.ts';
import { verdictOf } from '../../node/archive/votes.ts';
import { checkUpgradePlace, describeUpgrade, readOr, shownParameters } from '../../node/drive/upgrades.ts';
import type { Feature } from '../../node/feature.ts';
import { approvedPartName, CHANGES_NAME } from '../../node/history/change-names.ts';
import { digestKey } from '../../protocol/blocks/block.ts';
import { fits } from '../../protocol/blocks/header.ts';
import { hashesIn, MAX_PARTS, partIn } from '../../protocol/committee/amendment-parts.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import { endsEpoch, readUpgrade, UPGRADE_KIND } from '../../protocol/committee/upgrade.ts';
import type { AcceptedBlock, IdentifiedProposal } from '../../protocol/types.ts';
import type { Store } from '../../store/store.ts';
import { amendmentFrom, CHANGE_ID, changeIdOf, readBy } from './proposed-change.ts';

/** A further change of one proposer takes the place of its oldest. So no member can push out the changes of another. */
export const MAX_CHANGES_PER_PROPOSER = 4;
/** Upgrades that are read in one block. */
const MAX_IN_BLOCK = 2 * MAX_PARTS;
/** Blocks of one proposer on which votes are taken. */
const MAX_BLOCKS = MAX_PARTS + MAX_CHANGES_PER_PROPOSER;

interface Change {
  readonly id: string;
  readonly epoch: number;
  words: string;
  /** In hex: the body of one upgrade, or those of an amendment's parts. */
  readonly bodies: string[];
  /** The members' places. */
  readonly approvers: number[];
}

/** A block with changes. `count`: all its proposals. */
interface Target {
  readonly count: number;
  readonly changes: readonly (readonly [position: number, id: string])[];
}

export interface ChangesParts {
  readonly store: Pick<Store, 'getMeta' | 'setMeta'>;
  readonly consensus: { readonly committee: Committee };
  readonly terms: () => TermsStatus;
}

export class Changes implements Feature {
  readonly #parts: ChangesParts;
  /** Both have one entry for each proposer, in the order of the committee. The oldest change comes first. */
  #lists: Change[][] = [];
  #targets: BoundedMap<string, Target>[] = [];

  constructor(parts: ChangesParts) {
    this.#parts = parts;
  }

  recovered(): void {
    const { validators, epoch } = this.#parts.consensus.committee;
    const byId = new Map<string, Change>();
    this.#lists = validators.map(({ index }) =>
      (this.#read<Change[]>(`proposed/${index}`) ?? [])
        .filter((change) => change.epoch === epoch)
        .map((change) => byId.getOrInsert(change.id, change)),
    );
    this.#targets = validators.map(() => new BoundedMap(MAX_BLOCKS));
  }

  onEvent(event: ConsensusEvent): void {
    if (event.type === 'epoch') this.recovered();
    if (event.type === 'accepted') this.#accepted(event.block);
    if (event.type !== 'executed') return;
    const { proposals } = event.decided;
    for (let i = 0; i < proposals.length; i++)
      if (proposals.kindOf(i) === UPGRADE_KIND && event.decisions.decisionOf(i) === 'APPROVED')
        this.#approved(proposals.at(i));
  }

  /** The changes of this epoch that have not passed. */
  list(): ProposedChange[] {
    const { validators } = this.#parts.consensus.committee;
    const namesOf = (has: (index: number) => boolean): string[] =>
      validators.flatMap(({ name, index }) => (has(index) ? name : []));
    return [...new Set(this.#lists.flat())].map((change) => ({
      id: change.id,
      words: change.words,
      proposedBy: namesOf((index) => this.#lists[index]!.includes(change)),
      approvedBy: namesOf((index) => change.approvers.includes(index)),
    }));
  }

  /** A change that waits, or one that has passed. It has no bodies if this node knows neither. */
  bodiesOf(id: string): ChangeBodies {
    const passed = CHANGE_ID.test(id) ? this.#read<string[]>(`passed/${id}`) : undefined;
    return { bodies: passed ?? this.#find(id)?.bodies ?? [], hasPassed: passed !== undefined };
  }

  /** Describes the change in a decided proposal, if it waits or has passed. Undefined for all other proposals. */
  describe(proposal: IdentifiedProposal): { text: string; waiting?: ProposedChange; hasPassed?: true } | undefined {
    const upgrade = proposal.proposal.kind === UPGRADE_KIND ? readOr(proposal.proposal) : undefined;
    if (upgrade === undefined || isPqError(upgrade)) return undefined;
    const id = changeIdOf(upgrade);
    const waiting = this.list().find((change) => change.id === id);
    if (waiting !== undefined) return { text: waiting.words, waiting };
    const { bodies, hasPassed } = this.bodiesOf(id);
    if (!hasPassed) return undefined;
    const amendment = partIn(upgrade) && amendmentFrom(bodies);
    // The present committee may give other names to the members' places.
    return { text: amendment ? amendmentWords(amendment) : describeUpgrade(proposal, null).value, hasPassed };
  }

  #find(id: string): Change | undefined {
    return this.#lists.flat().find((change) => change.id === id);
  }

  #accepted({ ref, header, payload }: AcceptedBlock): void {
    const changed = new Set<Change>();
    if (payload.kinds.includes(UPGRADE_KIND)) {
      const positions = indexesWhere(payload.count, (i) => payload.kinds[i] === UPGRADE_KIND).slice(0, MAX_IN_BLOCK);
      const changes = positions.flatMap((position) => {
        const change = this.#add(payload.at(position), ref.author);
        if (change === undefined) return [];
        changed.add(change);
        return [[position, change.id] as const];
      });
      this.#targets[ref.author]?.set(digestKey(ref.digest), { count: payload.count, changes });
    }
    for (const vote of header.votes) {
      const targets = this.#targets[vote.target.author];
      const target = targets?.size ? targets.get(digestKey(vote.target.digest)) : undefined;
      for (const [position, id] of target && fits(vote, target.count) ? target.changes : []) {
        // A later rejection takes nothing back: a liar could propose the change in a form that honest members must reject.
        const change = verdictOf(vote, position) === 'APPROVE' ? this.#find(id) : undefined;
        if (change === undefined || change.approvers.includes(ref.author)) continue;
        change.approvers.push(ref.author);
        changed.add(change);
      }
    }
    if (changed.size === 0) return;
    for (const [author, list] of this.#lists.entries())
      if (list.some((change) => changed.has(change))) this.#write(`proposed/${author}`, list);
  }

  /** Undefined if the proposal could never pass in this epoch. */
  #add(proposal: IdentifiedProposal, author: number): Change | undefined {
    const { committee } = this.#parts.consensus;
    if (this.#lists[author] === undefined || checkUpgradePlace(committee, proposal) !== null) return undefined;
    const upgrade = readUpgrade(proposal.proposal);
    const part = partIn(upgrade);
    const pieceHash = part && sha3_256(part.bytes);
    if (part && !hashesIn(part).some((hash) => equalBytes(hash, pieceHash!))) return undefined;
    const id = changeIdOf(upgrade);
    const change = this.#find(id) ?? { id, epoch: committee.epoch, words: '', bodies: [], approvers: [] };
    const piece = part && toHex(part.bytes);
    if (piece ? !change.bodies.some((body) => body.includes(piece)) : change.bodies.length === 0) {
      change.bodies.push(toHex(proposal.proposal.body));
      change.words = part
        ? this.#amendmentWords(change, new Set(hashesIn(part).map(toHex)).size)
        : upgradeWords(proposal, committee);
    }
    this.#lists[author] = [...this.#lists[author].filter((each) => each !== change), change].slice(
      -MAX_CHANGES_PER_PROPOSER,
    );
    return change;
  }

  #amendmentWords({ bodies }: Change, parts: number): string {
    try {
      const amendment = bodies.length < parts ? undefined : amendmentFrom(bodies);
      if (amendment === undefined) return `an amendment of which ${bodies.length} of ${parts} parts were proposed`;
      requireValid(this.#parts.terms(), amendment);
      const fields = (amendment.addModels ?? []).map((spec) => `${spec.name} reads ${readBy(spec)}`);
      return [amendmentWords(amendment), ...fields].join('; ');
    } catch (error) {
      if (!isPqError(error)) throw error;
      return 'an amendment that is not valid';
    }
  }

  #approved({ id, bytes, proposal }: IdentifiedProposal): void {
    const upgrade = readUpgrade(proposal);
    if (partIn(upgrade)) this.#parts.store.setMeta(approvedPartName(id), bytes.slice());
    if (!endsEpoch(proposal)) return;
    const changeId = changeIdOf(upgrade);
    const { bodies } = this.bodiesOf(changeId);
    this.#write(`passed/${changeId}`, bodies.length > 0 ? bodies : [toHex(proposal.body)]);
  }

  #read<Value>(name: string): Value | undefined {
    const stored = this.#parts.store.getMeta(`${CHANGES_NAME}/${name}`);
    return stored && (parseJson(new TextDecoder().decode(stored)) as Value);
  }

  #write(name: string, value: unknown): void {
    this.#parts.store.setMeta(`${CHANGES_NAME}/${name}`, utf8(JSON.stringify(value)));
  }
}

/** A change states all parameters. These words leave out those that stay as they are. */
function upgradeWords(proposal: IdentifiedProposal, committee: Committee): string {
  const { value } = describeUpgrade(proposal, committee);
  const kept = shownParameters(committee.parameters, false).map((each) => each.join(' is '));
  return (
    value
      .split(', ')
      .filter((words) => !kept.includes(words))
      .join(', ') || value
  );
}
