/** Cuts the events of a node down to the records that a client may see. */

import type { NodeEvent } from '../../client/events.ts';
import type { Topic } from '../../client/messages.ts';
import { BoundedMap } from '../../common/bounded-map.ts';
import { fromHex } from '../../common/bytes.ts';
import { isPqError } from '../../common/errors.ts';
import type { ArchiveReader } from '../../node/archive/reader.ts';
import type { EventHub } from '../../node/monitor/event-hub.ts';
import type { Visibility } from './visibility.ts';

/** Blocks with visible proposals whose votes are passed on. */
const MAX_FOLLOWED_BLOCKS = 1024;
/** The text of an alarm may quote a record. */
const ALARM = "This node has a problem: its operator can read about it in the node's log.";

type Of<Type extends Topic> = Extract<NodeEvent, { readonly type: Type }>;

/** As {@link EventHub.subscribe}. The events of blocks and commits look as if these held no other proposals than the visible ones. */
export function subscribeWithin(
  { hub, archive }: { readonly hub: Pick<EventHub, 'subscribe'>; readonly archive: Pick<ArchiveReader, 'at'> },
  visibility: Visibility,
  topics: readonly Topic[],
  listener: (event: NodeEvent) => void,
): () => void {
  const filter = new EventFilter(archive, visibility);
  // A vote names only its block, and the event of that block tells which of its proposals are visible.
  const heard = topics.includes('wave') ? [...new Set<Topic>([...topics, 'dag'])] : topics;
  return hub.subscribe(heard, (event) => {
    const shown = filter.shown(event);
    if (shown !== undefined && topics.includes(shown.type)) listener(shown);
  });
}

class EventFilter {
  readonly #archive: Pick<ArchiveReader, 'at'>;
  readonly #visibility: Visibility;
  /** The positions of the visible proposals, by the digests of their blocks. */
  readonly #positions = new BoundedMap<string, readonly number[]>(MAX_FOLLOWED_BLOCKS);

  constructor(archive: Pick<ArchiveReader, 'at'>, visibility: Visibility) {
    this.#archive = archive;
    this.#visibility = visibility;
  }

  /** Undefined if nothing of the event is visible, or if the archive cannot tell. */
  shown(event: NodeEvent): NodeEvent | undefined {
    try {
      return this.#cut(event);
    } catch (error) {
      if (isPqError(error)) return undefined;
      throw error;
    }
  }

  /** Each topic is named here, so that a new one does not compile until somebody has decided what it shows. */
  #cut(event: NodeEvent): NodeEvent | undefined {
    switch (event.type) {
      case 'photon': {
        const positions = this.#visibleAmong(event.proposals);
        const [proposals, summaries] = [pick(event.proposals, positions), pick(event.summaries, positions)];
        const confidence = this.#visibility.hidesScores() ? 0 : event.confidence;
        return positions.length === 0 ? undefined : { ...event, proposals, summaries, confidence };
      }
      case 'opinion': {
        if (this.#visibility.hidesScores()) return undefined;
        const proposals = pick(event.proposals, this.#visibleAmong(event.proposals.map(({ id }) => id)));
        return proposals.length === 0 ? undefined : { ...event, proposals };
      }
      case 'dag': {
        const positions = this.#visibleAmong(event.described.map(({ id }) => id));
        if (positions.length > 0) this.#positions.set(event.block.digest, positions);
        return { ...event, proposals: positions.length, described: pick(event.described, positions) };
      }
      case 'wave':
        return this.#wave(event);
      case 'prism': {
        const seen = event.decisions.filter(({ id }, i) => this.#seesAt(event.index, i, id));
        const decisions = this.#visibility.hidesScores() ? seen.map(({ recordConfidence: _, ...rest }) => rest) : seen;
        return { ...event, decisions };
      }
      case 'review':
        return this.#visibility.seesId(fromHex(event.id)) ? this.#visibility.shownReview(event, event.id) : undefined;
      case 'alarm':
        return event.fatal ? { ...event, message: ALARM } : undefined;
      case 'horizon':
      case 'peer':
      case 'quorum':
      case 'evidence':
      case 'epoch':
        return event;
    }
  }

  #wave(event: Of<'wave'>): Of<'wave'> | undefined {
    const positions = this.#positions.get(event.target.digest);
    if (positions === undefined) return undefined;
    const verdicts = pick([...event.verdicts], positions);
    const count = (sign: string): number => verdicts.filter((verdict) => verdict === sign).length;
    const counts = { approves: count('A'), rejects: count('R'), abstains: count('-') };
    const scores = this.#visibility.hidesScores() ? { confidence: 0, sure: [] } : { sure: pick(event.sure, positions) };
    return { ...event, ...counts, ...scores, verdicts: verdicts.join('') };
  }

  #visibleAmong(ids: readonly string[]): number[] {
    return ids.flatMap((id, i) => (this.#visibility.seesUndecided(fromHex(id)) ? i : []));
  }

  #seesAt(commit: number, position: number, id: string): boolean {
    const cursor = { commit, position };
    const decision = this.#visibility.mayOwn(cursor, fromHex(id)) ? this.#archive.at(cursor) : undefined;
    return decision !== undefined && this.#visibility.sees(decision);
  }
}

function pick<Item>(items: readonly Item[], positions: readonly number[]): Item[] {
  return positions.flatMap((position) => items.slice(position, position + 1));
}
