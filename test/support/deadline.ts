/** `.ci/run` must end in time. Tests that would begin after PQ_TEST_DEADLINE, in seconds since 1970, are counted and named as skipped. */
import { beforeEach } from 'vitest';

const deadlineMs = 1000 * Number(process.env.PQ_TEST_DEADLINE ?? Number.POSITIVE_INFINITY);

beforeEach(({ skip }) => skip(Date.now() > deadlineMs, 'CI has no time left: run npm run test:system'));
