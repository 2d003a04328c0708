/** All limits of reviews. Times are milliseconds. */

export const DEFAULT_WITHIN_MS = 24 * 60 * 60_000;
export const MAX_WITHIN_MS = 365 * DEFAULT_WITHIN_MS;
/** Open cases of one kind. Each member of the committee gets an equal share for the records that it proposed. */
export const DEFAULT_CASES = 10_000;
export const MAX_CASES = 100_000;
/** Further undecided ids of one record that get a rejecting ruling of their own. Later ones show the ruling without a proof. */
export const MAX_COPIES = 16;
/** The newest decisions under a key that are searched for earlier proposals of a record. */
export const MAX_SEARCHED_COPIES = 100;
/** The highest attempt that a ruling names. All members need the same value. */
export const MAX_ATTEMPT = 255;
/** People's findings that a member keeps, those on one record that it shows, and the bytes of a note. */
export const MAX_KEPT_FINDINGS = 100_000;
export const MAX_SHOWN_FINDINGS = 20;
export const MAX_NOTE_BYTES = 1000;
/** Cases in one answer to a client. */
export const DEFAULT_PAGE_CASES = 100;
export const MAX_PAGE_CASES = 1000;
/** Cases of such an answer that are read in one turn of the event loop. */
export const CASES_PER_TURN = 20;

/** Decisions that are read in one turn of the event loop. */
export const DECISIONS_PER_TURN = 1000;
/** Commits without a change of a case after which the position in the archive is stored all the same. */
export const STORE_CURSOR_COMMITS = 1000;

/** Least time between two looks at the open cases, and the proposals of one look. */
export const LOOK_MS = 100;
export const PROPOSALS_PER_LOOK = 256;
/** Time between two looks at an approval that waits, because a veto cannot be computed. */
export const VETO_RETRY_MS = 2000;
/** Time from one member's turn to the next one's. */
export const TURN_MS = 500;
/** Rounds of turns between two notices of one member that act on a case. An attempt can cause a second one, after checks have answered. */
export const NOTICE_ROUNDS = 2;
/**
 * Growth and limit of the pauses between the attempts of one node. While findings differ, each attempt leaves an expired record in the
 * archive, and seldom helps: a member that gets a finding, or starts again, makes attempts of its own.
 */
export const PAUSES = { factor: 8, mostMs: 6 * 60 * 60_000 };
/** The same when all honest members must agree. */
export const AGREED_PAUSES = { factor: 2, mostMs: 30_000 };
/** Time that members get to connect before the log names those that a kind waits for. */
export const WAITING_LOG_MS = 5000;
/** Least time between two alarms with one code. */
export const ALARM_EVERY_MS = 60_000;

/** Records that the slow models judge at once, their time for one record, and how often a failure is tried again. */
export const MAX_MODEL_CALLS = 4;
export const MODEL_TIMEOUT_MS = 60_000;
export const MODEL_ATTEMPTS = 3;
export const MODEL_PAUSE_MS = 10_000;

/**
 * Cases that checks and models judge again at once, and the pause before the next one. A `person` waits for the answer, or a `ruling` does,
 * or only this member's next attempt. So a member asks 50 times a second at most, apart from one call for each approval of a person.
 */
export const ASKS = {
  person: { atOnce: 8, pauseMs: 0 },
  ruling: { atOnce: 4, pauseMs: 20 },
  idle: { atOnce: 1, pauseMs: 200 },
} as const;
/** Such an answer counts for one voting window, but at least this long. The next attempt at a ruling must find it. */
export const MIN_FRESH_MS = 3000;
/** An answer of this age still counts after a person has approved at another member. */
export const JUST_ASKED_MS = 250;
/** Time until a check or a window that stops an approval is asked again. */
export const ASK_AGAIN_MS = 30_000;
/** With many cases, rules are tried again less often: on 100 cases a second at most. */
export const RULE_RETRY_MS_PER_CASE = 10;
/** Changed rules are computed on the open cases for `workMs` at a time, so that votes go on. */
export const RULE_STEPS = { workMs: 10, pauseMs: 40 };
/** Time until the next look if nobody waits for it. A look passes all open cases. */
export const IDLE_LOOK_MS = 1000;
/** The length of an objection's id, and the ids that one approval keeps. */
export const OBJECTION_ID_BYTES = 6;
export const MAX_SEEN = 2048;
