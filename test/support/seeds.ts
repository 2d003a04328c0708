/**
 * The gate runs a test that draws its cases briefly. The part `system` runs each file that imports this module again, in full. So do the
 * mutants, and `npm test -- FILE`.
 */

/** Checks that count the kinds of drawn cases hold only in a full run. So do single scenes that take many seconds. */
export const IS_FULL_RUN = process.env.FEW_SEEDS === undefined;

/** The number of draws. */
export const draws = ({ gate, all }) => (IS_FULL_RUN ? all : gate);

/** The gate gets only the first of these seeds or scenes. */
export const seeds = (all, { gate }) => (IS_FULL_RUN ? all : all.slice(0, gate));
