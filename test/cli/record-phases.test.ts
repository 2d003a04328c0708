import { expect, test } from 'vitest';
import { RECEIPT } from '../../src/app/application.ts';
import { RecordPhases } from '../../src/cli/ui/record-phases.ts';
import { Terminal } from '../../src/cli/ui/terminal.ts';

const FIRST = { round: 5, author: 0, digest: 'first' };
const SECOND = { round: 5, author: 1, digest: 'second' };

const named = (id) => ({ id, summary: id });
const dag = (atMs, block, ...ids) => ({
  type: 'dag',
  atMs,
  block,
  parents: 4,
  proposals: ids.length,
  described: ids.map(named),
});
const wave = (atMs, voter, target, verdicts, sure) => ({ type: 'wave', atMs, voter, target, verdicts, sure });
const prism = (atMs, index, ...decisions) => ({ type: 'prism', atMs, index, decisions, leader: SECOND, blocks: 2 });
const horizon = (atMs, index) => ({ type: 'horizon', atMs, index, signers: [0, 1, 2], bytes: 11_600 });
const decided = (id, decision, more = {}) => ({
  id,
  decision,
  reason: 'QUORUM',
  confidence: 9740,
  receipt: 0,
  ...more,
});
const lifeOf = (id, atMs) => [dag(atMs, FIRST, id), prism(atMs, atMs, decided(id, 'APPROVED')), horizon(atMs, atMs)];

function linesOf(events, telling = {}) {
  const written = [];
  const terminal = new Terminal({ write: (text) => written.push(text) }, {});
  const phases = new RecordPhases(terminal, ['alice', 'bob', 'carol', 'dave'], telling);
  for (const event of events) phases.handle(event);
  return written.join('').split('\n').filter(Boolean);
}

const OVERLAPPING = [
  dag(1000, FIRST, 'loan 1', 'loan 2'),
  dag(1002, SECOND, 'loan 3'),
  wave(1005, 0, SECOND, 'A', [0.8]),
  wave(1010, 0, FIRST, 'AR', [0.6, 0.991]),
  wave(1012, 1, FIRST, 'AR', [0.6, 0.9]),
  prism(1030, 7, decided('loan 2', 'REJECTED', { recordConfidence: 0.9 })),
  wave(1035, 3, FIRST, 'AA', [0.6, 0.7]),
  horizon(1036, 6),
  prism(1040, 8, decided('loan 1', 'APPROVED', { recordConfidence: 0.6 })),
  prism(1041, 9, decided('loan 3', 'APPROVED', { recordConfidence: 0.8 })),
  horizon(1045, 8),
];

test('the first final record gets five phases in order, and the next one a line, each with its own confidence', () => {
  expect(linesOf(OVERLAPPING)).toEqual([
    'The five phases of loan 2:',
    '     0 ms  PHOTON   alice sends it to the others in a signed block',
    '    10 ms  WAVE     alice votes REJECT, 99.1 % sure',
    '    12 ms  WAVE     bob votes REJECT, 90.0 % sure',
    '    30 ms  FOCUS    the votes are counted: REJECTED, confidence 90.0 %',
    '    30 ms  PRISM    all nodes put it in the same order, in commit 7',
    '    45 ms  HORIZON  a certificate with 3 of 4 signatures makes it final',
    'A percentage says how sure the models are of their answer.',
    'Further decisions get one line each. --verbose prints their phases too.',
    'APPROVED  60.0 %  loan 1',
  ]);
});

test('a verbose terminal prints the phases of one record after the other, with details', () => {
  const text = linesOf([...OVERLAPPING, horizon(1050, 9)], { verboseGapMs: 0 }).join('\n');
  expect(text.match(/PHOTON.*\n(?:.*WAVE.*\n)+.*FOCUS.*\n.*PRISM.*\n.*HORIZON/g)).toHaveLength(3);
  expect(text).toContain('(11.6 KB, signed by alice bob carol)');
});

test('the demo prints the phases of a sample, and no line for other records', () => {
  const events = [0, 300, 600, 900].flatMap((atMs) => lifeOf(`loan ${atMs}`, atMs));
  const lines = linesOf(events, { isDemo: true, verboseGapMs: 500 });
  expect(lines.filter((line) => line.includes('loan'))).toEqual(['The five phases of loan 600:']);
});

test('an expired record shows its reason, and no confidence', () => {
  const lines = linesOf([
    dag(1000, FIRST, 'loan'),
    wave(1010, 2, FIRST, '-', [0]),
    prism(3100, 7, decided('loan', 'EXPIRED', { reason: 'TIMEOUT' })),
    horizon(3200, 7),
  ]);
  expect(lines.slice(2, 4)).toEqual([
    '    10 ms  WAVE     carol votes ABSTAIN',
    '   2.10 s  FOCUS    the votes are counted: EXPIRED, too few models voted in time',
  ]);
});

test('a record whose votes no event describes gets a line, which says what went wrong', () => {
  const lines = linesOf([
    { type: 'opinion', proposals: [named('transfer\u001b[2J')] },
    prism(1, 1, decided('transfer\u001b[2J', 'APPROVED', { receipt: RECEIPT.INSUFFICIENT_BALANCE })),
    prism(2, 2, decided('ab'.repeat(32), 'CONFLICT', { reason: 'CLAIMED', recordConfidence: 1 })),
    horizon(3, 2),
  ]);
  expect(lines).toEqual([
    'APPROVED       –  transfer·[2J, not carried out: INSUFFICIENT_BALANCE',
    'CONFLICT   100 %  proposal abababab, another proposal was first',
  ]);
});

test('a large commit prints 100 decisions, and counts the others', () => {
  const decisions = Array.from({ length: 130 }, (_, i) => decided(String(i), 'APPROVED'));
  expect(linesOf([prism(1, 1, ...decisions), horizon(2, 1)]).slice(100)).toEqual(['… and 30 more']);
});

test('the proposals of learning are not printed', () => {
  expect(linesOf([...lifeOf('learning of origins', 1), ...lifeOf('devnet.samples 12345678', 2)])).toEqual([]);
});

test('news cannot steer the terminal, and names validators by the newest committee', () => {
  const validators = ['alice', 'bob', 'dave'].map((name) => ({ name, stake: 1 }));
  const lines = linesOf([
    { type: 'alarm', fatal: true, code: 'STATE_FORK', message: 'no\u001b[2J' },
    { type: 'evidence', author: 2, round: 9 },
    { type: 'epoch', epoch: 1, index: 9, validators },
    { type: 'peer', validator: 2, up: false },
    { type: 'quorum', isReached: false, connectedStake: 2, quorum: 3 },
  ]);
  expect(lines).toEqual([
    'FATAL STATE_FORK: no·[2J',
    'EQUIVOCATION: carol signed two blocks of round 9',
    'EPOCH 1 begins behind commit 9, by stake: alice (1), bob (1), dave (1)',
    'dave is gone',
    'QUORUM LOST: stake 2 is connected, decisions need 3. Nothing is decided until more validators are back',
  ]);
});
