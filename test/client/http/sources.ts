/** Nodes in memory for `followNodes` and `listNodes`, on a virtual clock. All have the same decisions, and each can be made to lie. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { listNodes } from '../../../src/client/http/decision-list.ts';
import { followNodes } from '../../../src/client/http/decision-stream.ts';
import { PqError } from '../../../src/common/errors.ts';
import { cursorText } from '../../../src/protocol/cursor.ts';
import { VirtualClock } from '../../../src/sim/edges/clock.ts';

export const at = (commit, position = 0) => cursorText({ commit, position });
export const endOf = (commit) => at(commit, 2 ** 24 - 1);
export const fail = (code) => {
  throw new PqError(code, 'The test has made this call fail.');
};
export const decision = (cursor) => ({ type: 'decision', outcome: { cursor } });
export const heartbeat = (cursor, more = {}) => ({ type: 'heartbeat', cursor, ...more });

const COMMIT_MS = 1000;
/** Decisions that a node reads for one page. */
const SCANNED = 7;

/** A commit is made every second, up to `last`. It has three decisions, and `matches` is the reader's filter. */
export class World {
  readonly virtual = new VirtualClock(0);
  readonly clock = {
    now: () => this.virtual.nowMs,
    after: (ms, run) => this.virtual.after(ms, run),
    random: () => 0.5,
  };
  /** The codes that `onRetry` was told, the warnings, and the decisions and progress in their order. */
  readonly retries = [];
  readonly warnings = [];
  readonly steps = [];

  constructor({ first = 5, last = first, matches = (_commit, position) => position !== 1 } = {}) {
    Object.assign(this, { first, last, matches });
  }

  commitAt(ms) {
    return Math.min(this.last, this.first + Math.floor(ms / COMMIT_MS));
  }

  all(commit = this.last) {
    return Array.from({ length: 3 * commit }, (_, i) => [1 + Math.floor(i / 3), i % 3]).map(([index, position]) => ({
      cursor: at(index, position),
      isMatch: this.matches(index, position),
    }));
  }

  matching(commit = this.last) {
    return this.all(commit).flatMap(({ cursor, isMatch }) => (isMatch ? cursor : []));
  }

  sleep(ms) {
    return new Promise((resolve) => this.clock.after(ms, resolve));
  }

  /** An honest node that is `lagMs` behind. */
  node(name, lagMs = 0) {
    const world = this;
    const final = () => world.commitAt(world.clock.now() - lagMs);
    return {
      name,
      async *open(after = endOf(final()), signal) {
        yield heartbeat(after);
        for (let [cursor, idle] = [after, 0]; !signal.aborted; await world.sleep(500)) {
          const commit = final();
          for (const each of world.matching(commit)) if (each > cursor) yield decision(each);
          if (endOf(commit) > cursor) [cursor, idle] = [endOf(commit), 29];
          if (++idle % 30 === 0) yield heartbeat(cursor);
        }
      },
      async page({ direction, from, size }) {
        await world.sleep(1);
        const [all, end] = [world.all(final()), endOf(final())];
        if (direction === 'before' && from > end) fail('NODE_STARTING');
        const rest =
          direction === 'after'
            ? all.filter(({ cursor }) => cursor > from)
            : all.reverse().filter(({ cursor }) => from === undefined || cursor < from);
        const read = rest.slice(0, Math.min(size, SCANNED));
        const hasMore = read.length < rest.length;
        const cursor = hasMore ? read.at(-1).cursor : direction === 'after' ? end : at(0);
        return { rows: read.filter(({ isMatch }) => isMatch), hasMore, cursor };
      },
      newest: async () => at(final(), 2),
      /** A row is proved if the decision is final. `truth` is the cursor in its proof. */
      async prove({ cursor, truth = cursor }) {
        if (!world.matching(world.commitAt(world.clock.now())).includes(truth)) fail('PROOF_ROOT');
        return { cursor: truth };
      },
    };
  }

  /** A node whose calls all fail with this code. */
  failing(name, code) {
    const call = async () => fail(code);
    const open = () => ({ [Symbol.asyncIterator]: () => ({ next: call }) });
    return { name, open, page: call, newest: call, prove: call };
  }

  /** The cursors of the decisions that a follower gets in this time. */
  async follow(sources, ms, options = { after: '0' }, witnesses = sources) {
    const stop = new AbortController();
    this.clock.after(ms, () => stop.abort());
    const told = {
      signal: stop.signal,
      onRetry: ({ code }) => this.retries.push(code),
      onProgress: (cursor) => this.steps.push(cursor),
      onWarning: (message) => this.warnings.push(message),
    };
    return this.#run(followNodes(sources, { ...told, ...options }, { witnesses, clock: this.clock }));
  }

  list(sources, options = {}, witnesses = sources) {
    const onWarning = (message) => this.warnings.push(message);
    return this.#run(listNodes(sources, { onWarning, ...options }, { witnesses, clock: this.clock }));
  }

  async #run(outcomes) {
    let isDone = false;
    const reading = Array.fromAsync(outcomes, ({ cursor }) => this.steps.push(cursor) && cursor);
    const done = () => {
      isDone = true;
    };
    reading.then(done, done);
    for (await nextTurn(); !isDone; await nextTurn()) {
      if (!this.virtual.step(Number.POSITIVE_INFINITY)) throw new Error('The reader waits for nothing.');
    }
    return reading;
  }
}
