/**
 * The places of waiting proposals in the mempool. Iteration takes one place of each client in turn, so that a client with many proposals does
 * not delay the others. The lanes of one client take turns too, and its places in one lane stay in order.
 */
export class ClientTurns<Lane> {
  readonly #clients = new Map<number, Map<Lane, Set<number>>>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Adds a place that is not here. */
  add(place: number, client: number, lane: Lane): void {
    const own = this.#clients.get(client) ?? new Map<Lane, Set<number>>();
    if (own.size === 0) this.#clients.set(client, own);
    const places = own.get(lane);
    if (places === undefined) own.set(lane, new Set([place]));
    else places.add(place);
    this.#size += 1;
  }

  delete(place: number, client: number, lane: Lane): boolean {
    const own = this.#clients.get(client);
    const places = own?.get(lane);
    if (own === undefined || !places?.delete(place)) return false;
    if (places.size === 0) own.delete(lane);
    if (own.size === 0) this.#clients.delete(client);
    this.#size -= 1;
    return true;
  }

  /**
   * The places in the lanes that `isOpen` accepts at their turn. The caller may delete a place as soon as it gets it. If the caller stops
   * early, the next iteration begins with the first client that had no turn.
   */
  *inTurns(isOpen: (lane: Lane) => boolean = () => true): Generator<number> {
    let turns = Array.from(this.#clients, ([client, own]) => {
      return { client, lanes: Array.from(own, ([lane, places]) => ({ lane, places: places.values() })), turn: 0 };
    });
    let next = 0;
    try {
      while (turns.length > 0) {
        let hasEnded = false;
        for (next = 0; next < turns.length; next++) {
          const place = nextPlace(turns[next]!, isOpen);
          if (place === undefined) hasEnded = true;
          else yield place;
        }
        if (hasEnded) turns = turns.filter(({ lanes }) => lanes.length > 0);
      }
    } finally {
      for (const { client } of turns.slice(0, next)) this.#moveToEnd(client);
    }
  }

  #moveToEnd(client: number): void {
    const own = this.#clients.get(client);
    if (own === undefined) return;
    this.#clients.delete(client);
    this.#clients.set(client, own);
  }
}

/** The next place of one client. Removes the lanes that are closed or at their end. */
function nextPlace<Lane>(
  client: { readonly lanes: { readonly lane: Lane; readonly places: Iterator<number> }[]; turn: number },
  isOpen: (lane: Lane) => boolean,
): number | undefined {
  while (client.lanes.length > 0) {
    const at = client.turn % client.lanes.length;
    const { lane, places } = client.lanes[at]!;
    const place = isOpen(lane) ? places.next() : undefined;
    client.turn = place?.done === false ? at + 1 : at;
    if (place?.done === false) return place.value;
    client.lanes.splice(at, 1);
  }
  return undefined;
}
