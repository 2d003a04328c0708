/** Homes that get a member's own data through the real stores, without a network. Each piece of data has a number. */
import { hash } from 'node:crypto';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { homePaths } from '../../src/disk/home-layout.ts';
import { HandOver } from '../../src/home/hand-over/hand-over.ts';
import { prepareNewHome } from '../../src/home/transfer.ts';
import { LabelBook } from '../../src/member/labels/label-book.ts';
import { Accounts } from '../../src/member/learning/privacy/accounts.ts';
import { Reports } from '../../src/member/learning/reports.ts';
import { VoteLog } from '../../src/member/policies/vote-log.ts';
import { FindingLog } from '../../src/member/review/finding-log.ts';
import { openWindows } from '../../src/member/windows/database.ts';
import { WindowBook } from '../../src/member/windows/window-book.ts';
import { addClient, readClients } from '../../src/node/access/clients-file.ts';
import { auditOf, readAudit } from '../../src/node/audit-log.ts';
import { EvidenceBook } from '../../src/node/history/evidence-book.ts';
import { Counter } from '../../src/records/windows/counter.ts';
import { parseWindowSet } from '../../src/records/windows/window-set.ts';
import { ArchiveDirectory } from '../../src/store/archive-disk.ts';
import { openStore } from '../../src/store/store.ts';

export const NOW = Date.parse('2025-01-01');
const NUMBERS = [1, 2, 3];
const SET = parseWindowSet({ kind: 'card', windows: { n: { by: 'card', over: '1d', value: 'count' } } });
export const SETTINGS = { review: { loan: {} }, windows: [SET], forests: { card: {} } };

export const idOf = (n) => hash('sha256', String(n));
const bytesOf = (n) => Buffer.from(idOf(n), 'hex');
/** Each number as often as it is counted. */
const counted = (countOf) => NUMBERS.flatMap((n) => Array(Number(countOf(n))).fill(n));

const clockNumbersIn = (store) => JSON.parse(Buffer.from(store.getMeta('clock') ?? '{}').toString()).numbers ?? [];

async function using(opening, use) {
  const opened = await opening;
  try {
    return await use(opened);
  } finally {
    await opened.close();
  }
}

export const withStore = (home, use) => using(openStore(homePaths(home).data), use);

export const withLabels = (home, store, use) =>
  using(new LabelBook({ store, labelDisk: new ArchiveDirectory(homePaths(home).labels), log() {} }), async (book) => {
    await book.open();
    return use(book);
  });

export const withWindows = (home, use) =>
  using(openWindows(home), (database) => {
    const book = new WindowBook(database, () => crypto.getRandomValues(new Uint8Array(16)));
    const counter = new Counter(
      SET,
      book.progressFor(SET, NOW).map((each) => each.series),
      book.pages,
      book.head.secret,
    );
    return use(book, counter, (card) => counter.place(counter.read({ card }), NOW, true));
  });

const withVotes = (home, use) =>
  using(new ArchiveDirectory(homePaths(home).policies), (disk) => use(new VoteLog(disk, () => 1)));

const rows = (name) => ({
  give: (_, store, n, reject = true, atMs = NOW + n) => new Reports(store, name).add({ id: idOf(n), n, reject, atMs }),
  held: (_, store) => Array.from(new Reports(store, name).all(), ({ n }) => n),
});

/** For each part: how a home gets a piece of data, and the numbers of those that it has. */
export const OWN_DATA = {
  clients: {
    give: (home, _, n) => addClient(home, String(n), ['read']),
    held: (home) => readClients(home).map(({ name }) => Number(name)),
  },
  audit: {
    give: (home, _, n) =>
      auditOf(
        home,
        () => {},
        () => NOW + n,
      )({ subject: 'labels', action: 'reported', via: 'node', by: '', details: { n } }),
    held: (home) =>
      Array.fromAsync(
        readAudit(home, ['labels'], () => {}),
        ({ details }) => details.n,
      ),
  },
  findings: {
    give: (_, store, n, reject = false, atMs = NOW + n) =>
      new FindingLog(store).add({
        record: idOf(n),
        case: idOf(n),
        answer: reject ? 'reject' : 'approve',
        by: 'ann',
        atMs,
      }),
    held: (_, store) => counted((n) => new FindingLog(store).on(idOf(n)).length),
  },
  windows: {
    give: (home, _, n) =>
      withWindows(home, (book, counter, placed) => {
        counter.count(placed(n), 0, NOW);
        book.head.imports[0] = { kind: 'card', nextSeries: 2, keyless: { run: n, fromMs: NOW, toMs: NOW } };
        return book.flush();
      }),
    held: (home) =>
      withWindows(home, (_, counter, placed) => counted((n) => counter.valuesOf(placed(n), { isQuery: true })[0])),
  },
  labels: {
    give: (home, store, n, reject = true, atMs = NOW + n) =>
      withLabels(home, store, (book) =>
        book.add([{ id: idOf(n), reject, atMs, by: '', votes: [[`m${n}`, 'REJECT', 1]] }]),
      ),
    held: (home, store) => withLabels(home, store, (book) => counted((n) => book.tally.of(`m${n}`).labelled)),
  },
  learning: rows('reports'),
  privacy: {
    give: (_, store, n) => new Accounts(store, 'model').begin(idOf(n), 0),
    held: (_, store) => counted((n) => new Accounts(store, 'model').cohorts(idOf(n)).length),
  },
  forests: rows('forest-reports'),
  reasons: {
    give: (home, _, n) =>
      withVotes(home, (votes) =>
        votes.add(
          idOf(0),
          { records: [{ payload: { ids: bytesOf(n) }, position: 0, verdict: 1 }], p: [0], details: [], windows: [] },
          NOW + n,
        ),
      ),
    held: (home) => withVotes(home, (votes) => counted((n) => votes.near(bytesOf(n), 1) !== undefined)),
  },
  owners: {
    give: (_, store, n) => store.owners.setName(idOf(n).slice(0, 16), 'shop'),
    held: (_, store) => counted((n) => store.owners.nameOf(idOf(n).slice(0, 16)) === 'shop'),
  },
  clock: {
    // The newest state replaces the others, so it lists their numbers.
    give(_, store, n) {
      const numbers = [...clockNumbersIn(store), n];
      store.setMeta('clock', Buffer.from(JSON.stringify({ format: 1, ranMs: NOW + n, numbers })));
    },
    held: (_, store) => clockNumbersIn(store),
  },
  evidence: {
    give(_, store, n) {
      store.setMeta(`evidence/${n}/0`, Buffer.of(n));
      store.setMeta(
        'evidence',
        Buffer.concat([store.getMeta('evidence') ?? Buffer.of(), Buffer.of(n), Buffer.alloc(9)]),
      );
    },
    held: (_, store) => new EvidenceBook(store).all().map(({ bytes }) => bytes[0]),
  },
};

export const PARTS = Object.keys(OWN_DATA);

export const give = (home, n, parts = PARTS, ...more) =>
  withStore(home, async (store) => {
    for (const part of parts) await OWN_DATA[part].give(home, store, n, ...more);
  });

export const held = (home) =>
  withStore(home, async (store) => {
    const all = {};
    for (const part of PARTS) all[part] = (await OWN_DATA[part].held(home, store)).sort();
    return all;
  });

export const everywhere = (...numbers) => Object.fromEntries(PARTS.map((part) => [part, numbers]));

/** A home whose keys have never signed. Its key follows from its first name. */
export function homeIn(folder, name) {
  const home = join(folder, name);
  mkdirSync(homePaths(home).data, { recursive: true });
  writeFileSync(homePaths(home).entry, JSON.stringify({ name: name[0], publicKey: idOf(name) }));
  writeFileSync(homePaths(home).neverSigned, '');
  return home;
}

export async function rotate(from, folder, name, more = {}) {
  const to = homeIn(folder, name);
  await prepareNewHome(from, to, { to, nowMs: NOW, ...more });
  return to;
}

/** The hand-over of a start. `isMember`: the members have agreed to the keys. */
export const start = (home, isMember = true) =>
  withStore(home, async (store) => {
    const codes = [];
    rmSync(homePaths(home).neverSigned, { force: true });
    writeFileSync(homePaths(home).record, '');
    const handOver = new HandOver({ home, store, settings: SETTINGS, nowMs: NOW, log: ({ code }) => codes.push(code) });
    await handOver.takeOver();
    handOver.look(isMember);
    return Object.assign(handOver, { codes });
  });
