/** Refuses the options of a call that nothing would read. An ignored `key` would let a record be approved twice. */
import { PqError } from '../../common/errors.ts';
import { type NamesOf, requireKnown } from '../../common/spelling.ts';
import type { FollowOptions, GetOptions, LapsedOptions, ListOptions, ProposeOptions } from './decisions.ts';

const PROPOSE: NamesOf<ProposeOptions> = { expiryMs: true, salt: true, reconsider: true, signal: true, timeout: true };

/** `list` stands for `follow` too, so that a program can give both the same object. */
const CALLS: {
  readonly get: NamesOf<GetOptions>;
  readonly list: NamesOf<ListOptions & FollowOptions>;
  readonly lapsed: NamesOf<LapsedOptions>;
} = {
  get: { timeout: true, votes: true, proof: true, sealed: true, signedVotes: true, checkpoint: true, signal: true },
  list: {
    kind: true,
    key: true,
    decision: true,
    proposer: true,
    startMs: true,
    endMs: true,
    after: true,
    attempts: true,
    rulings: true,
    votes: true,
    proof: true,
    onWarning: true,
    onRetry: true,
    onProgress: true,
    signal: true,
  },
  lapsed: { after: true, follow: true, onRetry: true, signal: true },
};

/** Throws `CONFIG_UNKNOWN`. */
export function requireOptions(call: keyof typeof CALLS | 'follow', options: object): void {
  requireKnown(call, options, CALLS[call === 'follow' ? 'list' : call]);
}

/** For `propose` and `submit`. Throws `CONFIG_UNKNOWN`. */
export function requireProposeOptions(options: object): void {
  if (Reflect.get(Object(options), 'key') !== undefined)
    throw new PqError('CONFIG_UNKNOWN', 'The key belongs into the record: propose({ kind, key, data }).', {
      name: 'key',
    });
  requireKnown('propose', options, PROPOSE);
}
