/**
 * Copies every final decision into PostgreSQL exactly once. Each row and the cursor are written in one transaction, so the program may be
 * killed at any time. With the genesis document and three or more URLs, one lying node cannot add, repeat or hide a decision.
 *
 * npm install pg; PGHOST=… PGDATABASE=… PQ_TOKEN=… node postgres.ts genesis.json http://localhost:8101 http://localhost:8102 …
 */
import { readFileSync } from 'node:fs';
import pg from 'pg';
import { connect } from 'photon-quasar/connect';

const token = process.env.PQ_TOKEN;
const [genesisFile = 'genesis.json', ...urls] = process.argv.slice(2);
const genesis: unknown = JSON.parse(readFileSync(genesisFile, 'utf8'));
const network = await connect(urls, { genesis, ...(token !== undefined && { token }) });
const { chainId } = await network.status();
const database = new pg.Client();
await database.connect();

// Only one copy of this program works. Another one waits here, also for the last transaction of a killed one.
await database.query(`SELECT pg_advisory_lock(hashtext('pq_decisions'))`);
await database.query(`
  CREATE TABLE IF NOT EXISTS pq_cursors (chain text PRIMARY KEY, cursor text NOT NULL);
  CREATE TABLE IF NOT EXISTS pq_decisions (
    number bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, id text NOT NULL UNIQUE, decided timestamptz NOT NULL,
    kind text, key text, decision text NOT NULL, accepted boolean NOT NULL, data json);
  -- Act on the rows with YES. It takes rulings into account, which accepted does not.
  ALTER TABLE pq_decisions ADD COLUMN IF NOT EXISTS act text;
  CREATE INDEX IF NOT EXISTS pq_waiting ON pq_decisions (kind, key) WHERE act = 'NOT_YET'`);
await database.query(`INSERT INTO pq_cursors VALUES ($1, '0') ON CONFLICT DO NOTHING`, [chainId]);
const { rows } = await database.query('SELECT cursor FROM pq_cursors WHERE chain = $1', [chainId]);

const onRetry = ({ message }: Error): void => console.error(message);
for await (const outcome of network.follow({ after: rows[0].cursor, votes: true, onRetry, onWarning: console.error })) {
  const { id, decidedMs, kind, key, decision, accepted, act, record, cursor } = outcome;
  const data = JSON.stringify(record?.data);
  await database.query('BEGIN');
  // The types text and jsonb cannot hold the character 0. One record with it would stop the copy for ever.
  // A reviewed record comes a second time, with its ruling.
  await database.query(
    `INSERT INTO pq_decisions (id, decided, kind, key, decision, accepted, data, act) VALUES ($1, $2, $3, $4, $5, $6, $7, $8)
     ON CONFLICT (id) DO UPDATE SET decided = $2, decision = $5, accepted = $6, act = $8`,
    [id, new Date(decidedMs), kind, key?.replaceAll('\0', '\\u0000'), decision, accepted, data, act],
  );
  // An approval ends the cases of all other ids under its key.
  if (accepted && key !== undefined) {
    const others = `UPDATE pq_decisions SET act = 'NO' WHERE kind = $1 AND key = $2 AND act = 'NOT_YET'`;
    await database.query(others, [kind, key.replaceAll('\0', '\\u0000')]);
  }
  await database.query('UPDATE pq_cursors SET cursor = $2 WHERE chain = $1', [chainId, cursor]);
  await database.query('COMMIT');
}
