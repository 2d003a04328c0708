/** A token ledger in SQLite. It checks no signatures, so every client may spend from every account. */
import { createHash } from 'node:crypto';
import { DatabaseSync } from 'node:sqlite';
import type { Application, ApplicationBlock, JsonObject } from 'photon-quasar';

export type Receipt = 'OK' | 'NO_FUNDS' | 'MALFORMED';

const ACCOUNT = /^[\w-]{1,64}$/;
const TABLES = `
  PRAGMA journal_mode = WAL;
  CREATE TABLE IF NOT EXISTS balances (account TEXT PRIMARY KEY, amount INTEGER NOT NULL) WITHOUT ROWID;
  CREATE TABLE IF NOT EXISTS receipts (id TEXT PRIMARY KEY, receipt TEXT NOT NULL) WITHOUT ROWID;
  CREATE TABLE IF NOT EXISTS head AS SELECT 0 AS height`;
const ADD = 'INSERT INTO balances VALUES (?, ?) ON CONFLICT DO UPDATE SET amount = amount + excluded.amount';

export class Ledger implements Application {
  readonly #database: DatabaseSync;

  /** In a new file, the account `treasury` has the whole supply. */
  constructor(file: string, supply: number) {
    this.#database = new DatabaseSync(file);
    this.#database.exec(TABLES);
    this.#database.prepare("INSERT OR IGNORE INTO balances VALUES ('treasury', ?)").run(supply);
  }

  /** The hash reads every account. A large ledger would keep a Merkle tree instead. */
  info(): { height: number; hash: string } {
    const { height } = this.#database.prepare('SELECT height FROM head').get()!;
    return { height: Number(height), hash: createHash('sha256').update(JSON.stringify(this.balances())).digest('hex') };
  }

  /** One transaction has the balances and the height, so a crash leaves the whole block or nothing of it. */
  execute({ height, records }: ApplicationBlock): string {
    const take = this.#database.prepare('UPDATE balances SET amount = amount - ? WHERE account = ? AND amount >= ?');
    const add = this.#database.prepare(ADD);
    const note = this.#database.prepare('INSERT INTO receipts VALUES (?, ?)');
    const transfer = ({ from, to, amount }: JsonObject): Receipt => {
      if (!isAccount(from) || !isAccount(to) || !isAmount(amount)) return 'MALFORMED';
      if (take.run(amount, from, amount).changes === 0) return 'NO_FUNDS';
      add.run(to, amount);
      return 'OK';
    };
    this.#database.exec('BEGIN');
    for (const { id, data } of records) note.run(id, transfer(data));
    this.#database.prepare('UPDATE head SET height = ?').run(height);
    this.#database.exec('COMMIT');
    return this.info().hash;
  }

  balances(): Record<string, number> {
    const rows = this.#database.prepare('SELECT account, amount FROM balances ORDER BY account').all();
    return Object.fromEntries(rows.map(({ account, amount }) => [account, amount]));
  }

  receipt(id: string): Receipt | undefined {
    return this.#database.prepare('SELECT receipt FROM receipts WHERE id = ?').get(id)?.receipt as Receipt | undefined;
  }

  close(): void {
    this.#database.close();
  }
}

const isAccount = (value: unknown): value is string => typeof value === 'string' && ACCOUNT.test(value);
const isAmount = (value: unknown): value is number => Number.isSafeInteger(value) && Number(value) > 0;
