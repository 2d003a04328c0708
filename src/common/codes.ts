/** The codes that programs and operators meet. Any folder may import this file; it imports nothing. */

/**
 * The work that is repeated after a code. `load`: a record, at the same node. `call`: any call of a connection, also at another node.
 * `label`: a label of `pq report`. `stream`: a stream of events.
 */
type Retry = 'load' | 'call' | 'label' | 'stream';

/** The name of a status of gRPC, and that of HTTP. */
const HTTP = {
  InvalidArgument: 400,
  FailedPrecondition: 400,
  OutOfRange: 400,
  Unauthenticated: 401,
  PermissionDenied: 403,
  NotFound: 404,
  AlreadyExists: 409,
  ResourceExhausted: 429,
  Internal: 500,
  Unavailable: 503,
} as const;

export interface CodeDescription {
  /** "It" is the node. */
  readonly meaning: string;
  readonly remedy: string;
  readonly retries: readonly Retry[];
  /** Both are absent for a code that is no error of the API. */
  readonly grpc?: keyof typeof HTTP;
  readonly http?: number;
}

type Row = readonly [meaning: string, remedy: string, retries?: readonly Retry[]];

const LOAD: readonly Retry[] = ['load', 'call', 'label'];
const AWAY: readonly Retry[] = ['call', 'label', 'stream'];

function described<Code extends string>(
  grpc: keyof typeof HTTP | null,
  rows: Readonly<Record<Code, Row>>,
  http?: number,
): Record<Code, CodeDescription> {
  const status = grpc && { grpc, http: http ?? HTTP[grpc] };
  const entries = Object.entries<Row>(rows).map(([code, [meaning, remedy, retries = []]]) => {
    return [code, { meaning, remedy, retries, ...status }];
  });
  return Object.fromEntries(entries);
}

export const CODES = {
  ...described('ResourceExhausted', {
    RATE_LIMITED: ['it takes only so many proposals or lookups a second', 'wait as long as the message says', LOAD],
    NODE_BUSY: ['it has too much work, or too few members can approve now', 'call again in a second', LOAD],
    MEMPOOL_FULL: ['too many proposals wait for a block', 'call again in a second', LOAD],
    MODEL_LATE: ['its models are too busy to answer in time', 'ask again later'],
    READER_SLOW: ['too many events were unread', 'read faster, or take fewer topics'],
  }),
  ...described('Unavailable', {
    NODE_STARTING: [
      'it is starting, or lacks history for the answer',
      'wait; only a lookup may go to another node',
      AWAY,
    ],
    NODE_STOPPED: ['it is stopping', 'wait for its start, and read the log', AWAY],
    NODE_NOT_SIGNING: [
      'it follows and does not sign',
      'run pq doctor; another member would take records without your vetoes and masks',
      ['call'],
    ],
    CLOCK_SKEW: [
      'the clock of this machine differs from those of the others',
      'set the clock only if an independent clock shows that it is wrong; if all members have right clocks, agree on one validator to restart',
      ['call'],
    ],
    ARCHIVE_DAMAGED: [
      'it is restoring a damaged file',
      'check the disk; only a lookup may go to another node',
      ['call', 'stream'],
    ],
    HAND_OVER_OPEN: ['it may lack data of its previous home', 'complete the hand-over as pq doctor says'],
    REPORT_PENDING: ['the members have not approved the published label yet', 'report the label again', ['label']],
    STORE_BEHIND: ['its database does not keep up with the log', 'call again later', ['label']],
    STORE_DISK_FULL: ['its disk is full', 'free space outside data/, and start it again'],
    STORE_IO_FAILED: ['its disk fails', 'check the disk and its permissions, and start the node again'],
  }),
  ...described('NotFound', {
    PROPOSAL_UNKNOWN: ['it does not know this proposal', 'ask another node', ['call']],
    MODEL_UNKNOWN: ['it has no such model', 'check the name'],
    REVIEW_UNKNOWN: ['this record has no case', 'check the id, or send the record again if the queue was full'],
    RECORD_GONE: ['the proposal is no record, or its body is deleted', 'use your own copy of the record'],
    API_PATH: ['the API has no such path', 'see docs/api.md'],
    CHECKPOINT_NONE: ['it has no sealed segment yet', 'try again after 5 000 commits, or in the next epoch'],
    CHECKPOINT_RANGE: ['it lacks sealed segments for this range', 'ask the node that made the checkpoint'],
    PROOF_UNCOVERED: ['the range of the checkpoint leaves out this decision', 'use a checkpoint that covers it'],
  }),
  ...described('FailedPrecondition', {
    RECORD_VETOED: ['a rule of this member forbids the record', 'do not send it through another member'],
    VETO_UNKNOWN: [
      'a veto cannot be computed for the record',
      'correct the record. With HTTP 503, the node lacks a window, or the record competes with undecided ones: call the same node again',
    ],
    RECORD_UNMASKED: [
      'it has not masked the record, so other members could read it',
      'check the kind and the setting masks. With a salt or over QZMQ, call Mask first. Do not send it through another member',
    ],
    MASK_CHANGED: ['a mask has another secret, mode or name than before', 'restore it, or agree on a new kind'],
    MASK_UNUSED: ['it takes this kind as a plain one', 'propose the record as it is, if all members may read it'],
    REVIEW_ENDED: ['the case has ended, and no finding changes that', 'read the result with pq review show'],
    REVIEW_OBJECTION: [
      'a rule or check has a new objection to the case',
      'let a person read it, who may then overrule it',
    ],
    COMMIT_TIME_AHEAD: [
      'it takes no records, because commit time is ahead of its clock',
      'see "Clocks" in docs/operate.md',
    ],
  }),
  ...described('OutOfRange', {
    CURSOR_PRUNED: ['it has deleted the next decisions', 'ask another node, or go on at the cursor in pq-oldest'],
    PERIOD_HOLE: ['it lacks decisions or proofs that the period needs', 'ask another member, or choose a later period'],
    PERIOD_EMPTY: ['it has no final commit since the period began', 'ask again after the next decision'],
  }),
  ...described('AlreadyExists', {
    KEY_TAKEN: ['a record was approved under this key', 'check whether the record in pq-winner is your own'],
  }),
  ...described('Internal', { NODE_FAILED: ['it had an unexpected error', 'read its log'] }),
  ...described('Unauthenticated', {
    API_TOKEN: ['the call has no valid token', 'make one with pq clients add, and send "Authorization: Bearer TOKEN"'],
  }),
  ...described('PermissionDenied', {
    CLIENT_DENIED: ['the client lacks a role, a scope or a kind', 'ask the operator to run pq clients change'],
    API_HOST: ['without a token, the API answers only to localhost', 'call localhost, or add a client'],
    API_ORIGIN: ['this web page may not call the API', 'add its origin to the setting apiOrigins'],
  }),
  ...described('InvalidArgument', { API_METHOD: ['the call has the wrong method', 'send JSON with POST'] }, 405),
  ...described(
    'InvalidArgument',
    { API_BIG: ['the request is too large', 'send fewer records at once, or smaller ones'] },
    413,
  ),
  ...described('InvalidArgument', { API_TYPE: ['the content type is wrong', 'send application/json'] }, 415),
  ...described(null, {
    API_UNREACHABLE: [
      'it does not answer',
      'check the address; only a lookup may go to another node',
      ['call', 'label'],
    ],
    SIGNER_BUSY: ['too many signatures wait for its signer', 'try again later', ['label']],
    NODE_NO_QUORUM: ['too few validators are connected and sign', 'bring back the missing members', ['label']],
    NODE_FEW_VOTERS: ['too few validators sign for the votes that an approval needs', 'bring back the missing members'],
    NODE_BEHIND: ['it is catching up', 'wait; only a lookup may go to another node'],
    HISTORY_PRUNED: [
      'it cannot catch up without a snapshot, because its peers have deleted the history',
      'read its log, and set retain to a number',
    ],
    HISTORY_WANTED: ['it lacks old decisions, and takes no record with a key', 'wait until a peer has supplied them'],
    SIGNER_UNREACHABLE: ['its signer does not answer', 'check pq signer'],
    OWN_EQUIVOCATION: ['its key signed two blocks of one round', 'stop any copy of it, and give it new keys'],
    WINDOWS_UNKNOWN: [
      'records of some kind need windows that are unknown here or at too many members',
      'follow the advice of pq status at these members',
    ],
    NODE_NO_MODELS: ['it has no usable model or rule, or too many members have none', 'add or mend one, and reload'],
    MODEL_UNREACHABLE: [
      'too many members get no usable answer from the server of a model',
      'check the server of that model, or the process that runs it',
    ],
    PLUGIN_STOPPED: [
      'the replica or service of a plugin has stopped',
      'mend the error that its log names, and restart',
    ],
    MODEL_PROBLEM: ['a model cannot judge well', 'see "Failing models" in docs/operate.md'],
    MODEL_DOUBT: [
      'a model may score otherwise than where it was trained, or own code is ignored',
      'follow the advice of pq status',
    ],
    KIND_STOPPED: ['too few members can approve a kind of records', 'run pq status at the members that are named'],
    RECORDS_STOPPED: ["one cause keeps many of its clients' records from approval", 'follow the advice of pq status'],
    NO_SPARE_MEMBER: [
      "another member approves almost none of its clients' records, or the others stop most of them",
      'ask the members that pq status names',
    ],
    MEMBER_UNSUPPORTED: ["it approves almost none of another member's records", 'follow the advice of pq status'],
    WINDOWS_PROBLEM: ['windows are unknown, lack records, or cannot be stored', 'follow the advice of pq status'],
    PARTS_MISSING: ['parts of its home may lack data', 'run pq doctor'],
    PART_LOST: ['a part of its home has lost data', 'fill it from a backup, or accept the loss: see pq doctor'],
    MASK_READ: ['a model, rule or window reads a field that the mask hides', 'open the field, or read it in a veto'],
    MASK_FILE: ['masks.json in its home is damaged', 'restore the file from a backup'],
    MASK_ANSWER: ['its masked record does not belong to the plain one', 'check the address of the node, and its proxy'],
    POLICY_CHANGED: ['files of its policy have changed since it read them', 'run pq model reload --home FOLDER'],
    TESTS_FAILED: [
      'a test of its policy has not passed, or has kept back a reload',
      'mend the policy or the row that pq policy test names, and reload',
    ],
  }),
};

export function descriptionOf(code: string): CodeDescription | undefined {
  return Object.hasOwn(CODES, code) ? CODES[code as keyof typeof CODES] : undefined;
}

export function isRetried(code: string, work: Retry): boolean {
  return descriptionOf(code)?.retries.includes(work) === true;
}
