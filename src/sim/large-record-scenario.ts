import { DEFAULT_PARAMETERS } from '../protocol/committee/genesis.ts';
import { MAX_RECORD_BYTES } from '../protocol/constants.ts';
import type { Scenario } from './conditions.ts';
import { CALM } from './settings.ts';

const BUSY_MS = 1_000;
const NIGHT_MS = 10_000;
/** The shortest time for which a network may keep bodies is a day. */
const KEEP_MS = 86_400_000;
const LATER_MS = KEEP_MS + 120_000;
/** The lengths lie on both sides of 16 bits. */
const NOTE_BYTES = [9_000, 65_400, 65_600];
/** The first validator loses its store, and the last one lies. Together they have f of the stake. */
const STAKES = [1, 2, 2, 2, 1];

export const LARGE_RECORD_SCENARIO: Scenario = {
  about:
    'clients and a liar send large records beside small ones, and a validator dies; after a day their bodies are deleted, and a validator loses its store',
  settings: (random) => {
    const maxRecordBytes = random.pick([280_000, 280_000, 280_000, MAX_RECORD_BYTES]);
    return {
      ...CALM,
      validators: STAKES.length,
      stakes: STAKES,
      liars: 1,
      switchesUntilMs: BUSY_MS,
      liarsRestMs: [BUSY_MS + 500, LATER_MS + 12_000],
      leadersPerRound: random.pick([1, 4]),
      maxRecordBytes,
      keepBodiesMs: KEEP_MS,
      hostileMs: LATER_MS + 13_000,
      settleMs: 60_000,
      clients: { ...CALM.clients, proposals: 0 },
      network: { ...CALM.network, delayMs: [20, 40], calmDelayMs: [20, 30] },
      script: (stage) => {
        const any = () => stage.random.pick(stage.honest);
        const soon = (work: () => void): void => stage.at(stage.random.below(BUSY_MS), work);
        for (const bytes of [...NOTE_BYTES, maxRecordBytes - 100]) soon(() => stage.submitRecord(any(), bytes));
        for (let ms = 0; ms < BUSY_MS; ms += 200) stage.at(ms, () => stage.submitRecord());
        soon(() => stage.forceRecord(stage.random.pick(NOTE_BYTES)));
        soon(() => stage.crash(any(), stage.random.pick(['kill', 'power']), 300));
        // The next committee must inherit the limit. And only blocks of an ended epoch lose their bodies without many further rounds.
        stage.at(NIGHT_MS / 2, () => stage.upgrade({ parameters: { ...DEFAULT_PARAMETERS, openMs: 3_000 } }));
        // Running validators would check their archives all day, which makes a run slow.
        for (const validator of stage.honest) {
          stage.at(NIGHT_MS, () => stage.crash(validator, 'kill', LATER_MS - NIGHT_MS - 2_000));
          stage.at(LATER_MS - 500, () => stage.confirmClock(validator));
        }
        // The first bodies are deleted 10 s after the first commit of the next day.
        for (const ms of [0, 12_500]) stage.at(LATER_MS + ms, () => stage.submitRecord(any(), NOTE_BYTES[0]));
        if (stage.validators.length === STAKES.length)
          stage.at(LATER_MS + 12_000, () => stage.loseDisk(stage.honest[0]!, 'store', 100));
        if (maxRecordBytes < MAX_RECORD_BYTES) stage.at(LATER_MS + 12_500, () => stage.forceRecord(maxRecordBytes));
      },
    };
  },
};
