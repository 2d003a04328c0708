/**
 * The end of every message about a damaged store. A copy of `data/` is no remedy: it has an old last-signed record, and a validator with
 * such a record may sign twice.
 */
export const DAMAGED_STORE_ADVICE =
  'check the disk. If the damage stays, give this validator a new home and new keys (pq keys rotate --to), and fill in its own data from a backup (pq keys hand-over --lost --from BACKUP). Never restore an old data/: the validator could sign twice';
