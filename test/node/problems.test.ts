import { expect, test } from 'vitest';
import { CODES, isRetried } from '../../src/common/codes.ts';
import { LASTING_LOOKS, ProblemLog } from '../../src/node/monitor/problem-log.ts';
import { releasedFieldsOf } from '../../src/node/problem.ts';

const BEHIND = { code: 'NODE_BEHIND', level: 'error', about: 'readiness', message: 'it is catching up' };
const WINDOWS = { code: 'WINDOWS_PROBLEM', level: 'error', about: 'windows', message: 'n is unknown.' };
const CHANGED = { code: 'POLICY_CHANGED', level: 'warn', about: 'policy', message: 'Reload.' };

test('the released fields are filled from the list', () => {
  const released = releasedFieldsOf([BEHIND, WINDOWS, CHANGED]);
  expect(released).toEqual({ modelProblems: ['n is unknown.'], modelDoubts: ['POLICY_CHANGED: Reload.'] });
});

test('the log tells once when a lasting problem begins and ends, and is silent on a short one', () => {
  const lines = [];
  const log = new ProblemLog(({ level, code }) => lines.push(`${level} ${code}`));
  log.look([CHANGED]);
  for (let n = 0; n < 3 * LASTING_LOOKS; n++) log.look([BEHIND, { ...WINDOWS, message: `${n} records` }]);
  log.look([BEHIND]);
  log.look([BEHIND]);
  expect(lines).toEqual(['info PROBLEM_LASTS', 'warn WINDOWS_PROBLEM', 'info PROBLEM_ENDED']);
});

test('the log asks for the status less often without a problem, and still finds a lasting one', () => {
  const lines = [];
  const log = new ProblemLog(({ code }) => lines.push(code));
  let asked = 0;
  const lookAt = (problems) => {
    for (let n = 0; n < 2 * LASTING_LOOKS; n++) {
      log.lookIfDue(() => {
        asked += 1;
        return problems;
      });
    }
  };
  lookAt([]);
  expect(asked).toBe(4);
  lookAt([BEHIND]);
  lookAt([]);
  expect(lines).toEqual(['PROBLEM_LASTS', 'PROBLEM_ENDED']);
});

test.each(
  Object.entries({
    load: 'NODE_BUSY RATE_LIMITED MEMPOOL_FULL',
    stream: 'NODE_STARTING NODE_STOPPED ARCHIVE_DAMAGED',
    call: 'API_UNREACHABLE NODE_STARTING NODE_STOPPED NODE_NOT_SIGNING CLOCK_SKEW NODE_BUSY RATE_LIMITED MEMPOOL_FULL PROPOSAL_UNKNOWN ARCHIVE_DAMAGED',
    label:
      'NODE_STARTING NODE_BUSY NODE_STOPPED NODE_NO_QUORUM RATE_LIMITED MEMPOOL_FULL API_UNREACHABLE STORE_BEHIND SIGNER_BUSY REPORT_PENDING',
  }),
)('the retries for %s are those of release 0.3.0', (work, codes) => {
  const retried = [...Object.keys(CODES), 'constructor'].filter((code) => isRetried(code, work));
  expect(retried.sort()).toEqual(codes.split(' ').sort());
});
