/** Runs before each test file. Property tests without a seed of their own take PROPERTY_SEED, so that a run can be repeated. */
import * as fc from 'fast-check';

fc.configureGlobal({ seed: Number(process.env.PROPERTY_SEED || 1) });
