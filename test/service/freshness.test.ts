import { expect, test } from 'vitest';
import { PqError } from '../../src/common/errors.ts';
import { Freshness } from '../../src/node/freshness.ts';
import { COMMIT_BYTES, decodeCommit, encodeCommit } from '../../src/protocol/blocks/commit.ts';

const CLAIMS = {
  decision: 'this decision was made',
  deleted: 'this decision is deleted',
  id: 'no decision has this id',
  key: 'this key is free',
  newest: 'this is the newest decision under its key',
  list: 'this list is whole',
  expired: { undecidedAtMs: 500 },
};

/** The claims that a node with this flaw does not make without an error or a warning. */
function doubted(flaw) {
  const commit = encodeCommit({ ...decodeCommit(new Uint8Array(COMMIT_BYTES)), timestampMs: flaw.commitMs ?? 1000 });
  const requireComplete = () => {
    if (flaw.hasGap) throw new PqError('NODE_STARTING', 'gap');
  };
  const store = { lastCommitIndex: 1, commit: () => ({ commit }) };
  const freshness = new Freshness({
    clock: { now: () => 0, systemMs: () => flaw.startedMs ?? 0 },
    store,
    archivist: {
      reader: {
        requireComplete,
        requireCompleteSince: requireComplete,
        wanting: () => new PqError('NODE_STARTING', 'keys'),
        keepsAllSince: () => !flaw.hasDeleted,
      },
      keys: { areComplete: !flaw.hasLostKeys },
      knowsKeys: !flaw.isIndexing,
    },
    consensus: () => ({ behind: flaw.isBehind, syncing: false, stranded: false }),
    stake: () => ({ connected: flaw.connected ?? 4, quorum: 3, total: 4 }),
    isTakingSnapshot: () => flaw.isTakingSnapshot,
    isBeforeCheckpoint: () => flaw.isBeforeCheckpoint,
  });
  store.lastCommitIndex += 1;
  return Object.entries(CLAIMS).flatMap(([name, claim]) => {
    try {
      return freshness.require(claim) === undefined ? [] : `${name} warns`;
    } catch ({ code }) {
      return code === 'NODE_STARTING' ? name : `${name} ${code}`;
    }
  });
}

test.each([
  [{}, []],
  [{ connected: 2 }, []],
  [{ isBeforeCheckpoint: true }, Object.keys(CLAIMS)],
  [{ isBehind: true }, ['id', 'key', 'newest', 'list']],
  [{ startedMs: 2000 }, ['id', 'key', 'newest', 'list']],
  [{ hasGap: true }, ['deleted', 'id', 'expired']],
  [{ isTakingSnapshot: true }, ['deleted']],
  [{ isIndexing: true }, ['key']],
  [{ hasLostKeys: true }, ['newest']],
  [{ connected: 1 }, ['newest', 'list warns']],
  [{ commitMs: 500 }, ['expired']],
  [{ hasDeleted: true }, ['expired PROPOSAL_EXPIRED']],
])('a node with the flaw %j does not claim %j', (flaw, expected) => {
  expect(doubted(flaw)).toEqual(expected);
});
