/** The guards of a node are required parts. A test that is about something else takes these stand-ins, which let everything pass. */
import { DEFAULT_RECORD_BYTES } from '../../src/protocol/constants.ts';

const nothing = () => undefined;

export const NO_METRICS = { startTimer: () => nothing };

export const ADMISSION_WITHOUT_GUARDS = {
  screening: { screen: nothing, release: nothing, resume: nothing },
  commitMs: () => 0,
  refusalOfExpiry: nothing,
  onTaken: nothing,
  maxRecordBytes: () => DEFAULT_RECORD_BYTES,
};

export const JUDGE_WITHOUT_GUARDS = {
  keyProblemOf: nothing,
  ruleOn: nothing,
  expired: { has: () => false, isTooFar: () => false },
  windows: { see: () => [], noteJudged: nothing, dueAtCommit: () => [], untilKnown: nothing },
  // Every record is parsed.
  reading: { scanAll: () => [], paths: { kernel: 0, twin: 0 } },
  policies: undefined,
  scoreWatch: { voted: nothing },
  metrics: NO_METRICS,
};
