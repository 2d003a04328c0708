/** The waiting places of one client in one lane, in order. `turn` is higher if the queue was served or begun later. */
interface Queue {
  readonly places: Set<number>;
  turn: number;
}

/** True if this place may be given now. Otherwise the rest of its queue is left out too. */
type IsOpen<Lane> = (lane: Lane, place: number) => boolean;

/**
 * The places of waiting proposals in the mempool. Iteration takes one place of each client in turn, so that a client with many proposals does
 * not delay the others. The lanes of one client take turns too, and its places in one lane stay in order.
 */
export class ClientTurns<Lane> {
  readonly #clients = new Map<number, Map<Lane, Queue>>();
  #size = 0;
  #turns = 0;

  get size(): number {
    return this.#size;
  }

  /** Adds a place that is not here. */
  add(place: number, client: number, lane: Lane): void {
    const own = this.#clients.get(client) ?? new Map<Lane, Queue>();
    if (own.size === 0) this.#clients.set(client, own);
    const queue = own.get(lane);
    if (queue === undefined) own.set(lane, { places: new Set([place]), turn: ++this.#turns });
    else queue.places.add(place);
    this.#size += 1;
  }

  /** Deletes a place. That counts as its client's turn in the lane. */
  delete(place: number, client: number, lane: Lane): boolean {
    const own = this.#clients.get(client);
    const queue = own?.get(lane);
    if (own === undefined || !queue?.places.delete(place)) return false;
    queue.turn = ++this.#turns;
    if (queue.places.size === 0) own.delete(lane);
    if (own.size === 0) this.#clients.delete(client);
    this.#size -= 1;
    return true;
  }

  /**
   * The places that `isOpen` accepts at their turn. The caller may delete a place as soon as it gets it. The queue whose last turn is longest
   * ago comes first, so every client is served even if a lane has room for only one place.
   */
  *inTurns(isOpen: IsOpen<Lane> = () => true): Generator<number> {
    const queues = [...this.#clients]
      .flatMap(([client, own]) => Array.from(own, ([lane, queue]) => ({ client, lane, ...queue })))
      .filter(({ lane, places }) => isOpen(lane, places.values().next().value!))
      .sort((a, b) => a.turn - b.turn);
    let turns = Array.from(Map.groupBy(queues, ({ client }) => client).values(), (own) => ({
      lanes: own.map(({ lane, places }) => ({ lane, places: places.values() })),
      turn: 0,
    }));
    while (turns.length > 0) {
      let hasEnded = false;
      for (const client of turns) {
        const place = nextPlace(client, isOpen);
        if (place === undefined) hasEnded = true;
        else yield place;
      }
      if (hasEnded) turns = turns.filter(({ lanes }) => lanes.length > 0);
    }
  }
}

/** The next place of one client. Removes the lanes that are closed or at their end. */
function nextPlace<Lane>(
  client: { readonly lanes: { readonly lane: Lane; readonly places: Iterator<number, undefined> }[]; turn: number },
  isOpen: IsOpen<Lane>,
): number | undefined {
  while (client.lanes.length > 0) {
    const at = client.turn % client.lanes.length;
    const { lane, places } = client.lanes[at]!;
    const place = places.next().value;
    const isGiven = place !== undefined && isOpen(lane, place);
    client.turn = isGiven ? at + 1 : at;
    if (isGiven) return place;
    client.lanes.splice(at, 1);
  }
  return undefined;
}
