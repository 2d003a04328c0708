/**
 * One session of a client. Sessions from the same network address share what that address may take.
 *
 * A proposal counts towards that share before its signature is checked.
 */
export interface ClientName {
  readonly session: number;
  readonly host: string;
}

/** The operator's own programs, in the process of the node. */
export const LOCAL_CLIENT: ClientName = { session: 0, host: '' };
/** The node itself, when it proposes what it has learned: its programs cannot use up its share. */
export const LEARNING_CLIENT: ClientName = { session: -2, host: 'learning' };
/** The node itself, when it proposes rulings. */
export const REVIEW_CLIENT: ClientName = { session: -3, host: 'review' };
/** The node itself, with the records that publish its labels. */
export const LABELS_CLIENT: ClientName = { session: -4, host: 'labels' };

/** All sessions of one address together hold at most this many times the free places. */
const HOST_FACTOR = 7;

interface Host {
  held: number;
  readonly sessions: Map<number, number>;
}

/**
 * Divides a limited number of places among clients that come and go. A client may hold as many places as are free. So a single client gets
 * half, two get a third each, and the next one always finds room at once.
 */
export class Shares {
  readonly #capacity: number;
  readonly #hosts = new Map<string, Host>();
  #held = 0;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** Sessions that hold something. */
  get sessions(): number {
    let count = 0;
    for (const { sessions } of this.#hosts.values()) count += sessions.size;
    return count;
  }

  heldBy({ host, session }: ClientName): number {
    return this.#hosts.get(host)?.sessions.get(session) ?? 0;
  }

  /** Takes `amount` for a client. Returns false, and takes nothing, if the client would get more than its share. */
  take(client: ClientName, amount: number): boolean {
    return this.takeRow(client, 1, () => amount) === 1;
  }

  /** True if {@link take} would succeed. */
  hasRoom(client: ClientName, amount: number): boolean {
    const isTaken = this.take(client, amount);
    if (isTaken) this.give(client, amount);
    return isTaken;
  }

  /** Takes `amountOf(i)` for i = 0, 1, …, as long as each is within the client's share. Returns how many of `count` were taken. */
  takeRow(client: ClientName, count: number, amountOf: (i: number) => number): number {
    const free = this.#capacity - this.#held;
    const own = this.heldBy(client);
    const ofHost = this.#hosts.get(client.host)?.held ?? 0;
    let taken = 0;
    let sum = 0;
    for (; taken < count; taken++) {
      const after = sum + amountOf(taken);
      if (own + after > free - sum || ofHost + after > HOST_FACTOR * (free - sum)) break;
      sum = after;
    }
    if (taken > 0) this.add(client, sum);
    return taken;
  }

  /** As {@link take}, without asking whether there is room. */
  add({ host, session }: ClientName, amount: number): void {
    const same = this.#hosts.get(host) ?? { held: 0, sessions: new Map() };
    this.#hosts.set(host, same);
    same.sessions.set(session, (same.sessions.get(session) ?? 0) + amount);
    same.held += amount;
    this.#held += amount;
  }

  /** Gives back `amount`, which the client holds. */
  give({ host, session }: ClientName, amount: number): void {
    const same = this.#hosts.get(host);
    const own = same?.sessions.get(session);
    if (same === undefined || own === undefined) return;
    if (own > amount) same.sessions.set(session, own - amount);
    else same.sessions.delete(session);
    if (same.sessions.size === 0) this.#hosts.delete(host);
    same.held -= amount;
    this.#held -= amount;
  }

  /** Gives back `amount` in total: the same for each address, and within an address the same for each session. */
  drain(amount: number): void {
    const hosts = [...this.#hosts];
    const parts = evenly(
      hosts.map(([, { held }]) => held),
      amount,
    );
    for (const [i, [host, { sessions }]] of hosts.entries()) {
      const names = [...sessions.keys()];
      const own = evenly([...sessions.values()], parts[i]!);
      for (const [j, session] of names.entries()) this.give({ host, session }, own[j]!);
    }
  }
}

/** Divides `amount` into equal parts, none above what is held; those who hold less leave more to the others. */
function evenly(held: readonly number[], amount: number): number[] {
  const parts = held.map(() => 0);
  const smallestFirst = [...held.keys()].sort((a, b) => held[a]! - held[b]!);
  let left = amount;
  for (const [i, at] of smallestFirst.entries()) {
    parts[at] = Math.min(held[at]!, left / (held.length - i));
    left -= parts[at];
  }
  return parts;
}
