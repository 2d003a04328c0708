import { describe, expect, it } from 'vitest';
import { RECEIPT } from '../../src/app/application.ts';
import { jsonReport } from '../../src/cli/client-report.ts';
import { printOutcome, printRun } from '../../src/cli/ui/outcomes.ts';
import { Terminal } from '../../src/cli/ui/terminal.ts';
import type { Outcome, OutcomeError } from '../../src/devnet/replay.ts';

const ids = ['a', 'b', 'c', 'd'].map((digit) => digit.repeat(64)) as [string, string, string, string];
const record = { origin: 'https://shop.example', line: 1 };

function approved(id: string, receipt: number): Outcome {
  const bytes = new Uint8Array(Buffer.from(id, 'hex'));
  const decision = { id: bytes, decision: 'APPROVED', reason: 'QUORUM', confidence: 9000, receipt } as const;
  const times = { submittedMs: 0, acknowledgedMs: 1, decidedMs: 2, certifiedMs: 3 };
  return { record, id, submittedMs: 0, certified: { id: bytes, ...times, index: 7, decision }, error: null };
}

const without = (id: string, error: OutcomeError): Outcome => ({ record, id, submittedMs: 0, certified: null, error });

const outcomes: readonly Outcome[] = [
  approved(ids[0], RECEIPT.OK),
  approved(ids[1], RECEIPT.INSUFFICIENT_BALANCE),
  without(ids[2], { code: 'CLIENT_DISCONNECTED', message: 'lost', isRefusal: false }),
  without(ids[3], { code: 'RATE_LIMITED', message: 'wait', isRefusal: true }),
];

describe('the results of a client', () => {
  it('name each failed execution, and the id of each proposal that may still be approved', () => {
    const lines: string[] = [];
    const terminal = new Terminal({ write: (text: string) => lines.push(text.trim()) }, {});
    for (const outcome of outcomes) printOutcome(terminal, outcome);
    expect(lines[0]).not.toContain('not carried out');
    expect(lines[1]).toMatch(/^APPROVED .*not carried out: INSUFFICIENT_BALANCE, commit 7$/);
    expect(lines[2]).toMatch(new RegExp(`^UNKNOWN .* id ${ids[2]} `));
    expect(lines[3]).toMatch(/^REFUSED .*RATE_LIMITED/);
  });

  it('are counted by what became of them, with the command that asks again', () => {
    let text = '';
    const terminal = new Terminal({ write: (line: string) => (text += line) }, {});
    printRun(terminal, outcomes, { records: 5, endpoint: 'localhost:5001' });
    expect(text).toContain('1 of the approved not carried out: 1 × INSUFFICIENT_BALANCE');
    expect(text).toContain('1 refused');
    expect(text).toContain('1 record not submitted');
    expect(text).toContain(`1 unknown`);
    expect(text).toContain(`$ pq decision ${ids[2]} --endpoint localhost:5001`);
  });

  it('are told apart in JSON', () => {
    expect(jsonReport(outcomes, 5)).toMatchObject({
      records: 5,
      decisions: { APPROVED: 2 },
      failed: { INSUFFICIENT_BALANCE: 1 },
      refused: 1,
      unknown: 1,
      unsubmitted: 1,
      outcomes: [
        { id: ids[0], state: 'FINAL', accepted: true, execution: 'OK' },
        { id: ids[1], state: 'FINAL', accepted: false, execution: 'INSUFFICIENT_BALANCE' },
        { id: ids[2], state: 'UNKNOWN', error: { code: 'CLIENT_DISCONNECTED' } },
        { id: ids[3], state: 'REFUSED', error: { code: 'RATE_LIMITED' } },
      ],
    });
  });
});
