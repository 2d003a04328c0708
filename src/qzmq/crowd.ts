interface Place {
  readonly host: string;
}

/**
 * Connections or sessions that anybody may open, grouped by network address. When there are too many, the address with the most members
 * loses one. So an attacker with one machine can displace only its own members.
 *
 * Members of the committee are never disconnected to make room.
 */
export class Crowd<Member extends Place> {
  /** Members by host, each in the order of {@link add} and {@link touch}. */
  readonly #hosts = new Map<string, Set<Member>>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  add(member: Member): void {
    const { host } = member;
    this.#hosts.getOrInsertComputed(host, () => new Set()).add(member);
    this.#size += 1;
  }

  /** Returns false if the member was not in the crowd. */
  delete(member: Member): boolean {
    const same = this.#hosts.get(member.host);
    if (same === undefined || !same.delete(member)) return false;
    if (same.size === 0) this.#hosts.delete(member.host);
    this.#size -= 1;
    return true;
  }

  /** Marks a member as active, so that others of the same host are removed before it. */
  touch(member: Member): void {
    const same = this.#hosts.get(member.host);
    if (same?.delete(member)) same.add(member);
  }

  /** The member to remove next: of the host with the most members, the one that was added or touched longest ago. */
  get first(): Member | undefined {
    let largest: Set<Member> | undefined;
    for (const same of this.#hosts.values()) if (same.size > (largest?.size ?? 0)) largest = same;
    return largest?.values().next().value;
  }
}
