import { expect, test } from 'vitest';
import { RecordPhases } from '../../src/cli/ui/record-phases.ts';
import { Terminal } from '../../src/cli/ui/terminal.ts';
import type { NodeEvent } from '../../src/client/events.ts';

const OWN = { round: 5, author: 0, digest: 'own' };
const OTHER = { round: 5, author: 1, digest: 'other' };

const wave = (atMs, voter, target, verdicts, sure) => ({ type: 'wave', atMs, voter, target, verdicts, sure });
const prism = (atMs, index, ...decisions) => ({ type: 'prism', atMs, index, decisions });
const horizon = (atMs, index) => ({ type: 'horizon', atMs, index, signers: [0, 1, 2] });

async function linesOf(events: readonly object[]) {
  const lines: string[] = [];
  const terminal = new Terminal({ write: (text: string) => lines.push(text.trimEnd()) }, {});
  const phases = new RecordPhases(terminal, ['alice', 'bob', 'carol', 'dave'], 'mine');
  phases.handle({ type: 'photon', atMs: 1000, block: OWN, proposals: ['before', 'mine'] } as unknown as NodeEvent);
  for (const event of events) phases.handle(event as NodeEvent);
  await phases.ended;
  return lines;
}

test('the phases of one record leave out other records, other blocks, earlier certificates and late votes', async () => {
  const lines = await linesOf([
    wave(1005, 0, OTHER, 'AA', [1, 1]),
    wave(1010, 0, OWN, 'AR', [0.6, 0.991]),
    wave(1012, 1, OWN, 'AR', [0.6, 0.9]),
    prism(1020, 6, { id: 'before', decision: 'APPROVED', reason: 'QUORUM', confidence: 6000 }),
    prism(1030, 7, { id: 'mine', decision: 'REJECTED', reason: 'QUORUM', confidence: 9000 }),
    wave(1035, 3, OWN, 'AA', [0.6, 0.7]),
    horizon(1036, 6),
    horizon(1045, 8),
    horizon(1050, 9),
  ]);
  expect(lines).toEqual([
    '     0 ms  PHOTON   alice sends it to the others in a signed block',
    '    10 ms  WAVE     alice votes REJECT, 99.1 % sure',
    '    12 ms  WAVE     bob votes REJECT, 90.0 % sure',
    '    30 ms  FOCUS    the votes are counted: REJECTED, confidence 90.0 %',
    '    30 ms  PRISM    all nodes put it in the same order, in commit 7',
    '    45 ms  HORIZON  a certificate with 3 of 4 signatures makes it final',
  ]);
});

test('an expired record shows its reason, and no confidence', async () => {
  const lines = await linesOf([
    wave(1010, 2, OWN, 'A-', [0.6, 0]),
    prism(3100, 7, { id: 'mine', decision: 'EXPIRED', reason: 'TIMEOUT', confidence: 0 }),
    horizon(3200, 7),
  ]);
  expect(lines.slice(1, 3)).toEqual([
    '    10 ms  WAVE     carol votes ABSTAIN',
    '   2.10 s  FOCUS    the votes are counted: EXPIRED, too few models voted in time',
  ]);
});
