/** Whatever an archive lacks is wanted until it is restored or given up. */

import { describe, expect, test } from 'vitest';
import { toHex } from '../../../src/common/bytes.ts';
import { encodeFooters } from '../../../src/node/archive/footer.ts';
import { giveUp, type Loss } from '../../../src/node/archive/give-up.ts';
import { decodeRows, encodeRow } from '../../../src/node/archive/messages.ts';
import { rowBytes } from '../../../src/node/archive/segment.ts';
import { readState, useNextState, writeNextState } from '../../../src/node/archive/state-file.ts';
import { BEGINNING } from '../../../src/protocol/cursor.ts';
import { DecisionFinder } from '../../../src/service/finder.ts';
import { placeOf } from '../../support/proposal-lists.ts';
import { Archives, COMMIT_MS, idsOf, kernels, type Member, proposalOf } from './archives.ts';

const ROW = rowBytes(4);
const code = (name: string) => expect.objectContaining({ code: name });
const found = (member: Member, key: string) => member.reader.byId(proposalOf(key).id)!;
const problemOf = (member: Member, key: string) => member.archivist.keys.problemOf(...placeOf(proposalOf(key, 2)));
const fileOf = ({ disk }: Member, name: RegExp) => disk.names().find((each) => name.test(each))!;

function shown(member: Member) {
  const all = member.reader.after({ commit: 0, position: 0 });
  return Array.from(all, (each) => [each.entry, each.kind, each.record(), each.votes, each.client]);
}

/** The ids that a member finds, and the number of those for which it answers that it cannot say. */
function readable(member: Member, ids: readonly string[]): string[] {
  return ids.filter((id) => {
    try {
      return member.reader.byId(Buffer.from(id, 'hex')) !== undefined;
    } catch (error) {
      expect(error).toEqual(code('ARCHIVE_DAMAGED'));
      return false;
    }
  });
}

function install(network: Archives, commit: number): Member {
  const member = network.members[3]!;
  member.meta.set('archive', Uint8Array.of(1));
  return member.start(commit);
}

/** Member 0 has taken every proposal from a named client. */
async function withClients(indexes: readonly number[], last: number) {
  const network = await new Archives().run(indexes, 0);
  const member = network.members[0]!;
  for (const [i, id] of idsOf(1, last).entries()) member.clients.set(id, `teller-${i}`);
  await network.run(indexes, last);
  return { network, member, before: shown(member) };
}

async function giveUpAt(network: Archives, member: Member, loss: Loss) {
  await Promise.all([member.archivist.stop(), network.wait(100)]);
  const [result] = await Promise.all([giveUp(member.disk, loss), network.wait(100)]);
  member.crash();
  member.start();
  await network.wait(10_000);
  return result;
}

function contentOf({ disk }: Member, file: string) {
  const bytes = Buffer.alloc(disk.size(file));
  disk.read(file, 0, bytes);
  return bytes;
}

function overwrite({ disk }: Member, file: string, bytes: Uint8Array) {
  disk.truncate(file, 0);
  disk.write(file, 0, bytes);
}

function swap(member: Member, ...names: RegExp[]) {
  const files = names.map((name) => fileOf(member, name));
  const contents = files.map((file) => contentOf(member, file)).reverse();
  for (const [i, file] of files.entries()) overwrite(member, file, contents[i]);
}

/** Puts the file of a segment without decisions in the place of another. */
function emptySegment(member: Member, name: RegExp) {
  const root = toHex(kernels.merkleRoot([]));
  const footer = { format: 1, validators: 4, rows: 0, lastDigest: 'ab'.repeat(32), root, names: [''] };
  overwrite(member, fileOf(member, name), encodeFooters(footer));
}

const MISPLACED: Record<string, (member: Member) => void> = {
  'two segments are swapped': (member) => swap(member, /^0+1-10-/, /^0+11-20-/),
  'a quiet segment has replaced another': (member) => emptySegment(member, /^0+11-20-/),
  'two seals are swapped': (member) => swap(member, /^0+1\.seal/, /^0+11\.seal/),
  'two files of records are swapped': (member) => swap(member, /^0+1\.bodies/, /^0+11\.bodies/),
};

test.each(Object.entries(MISPLACED))('whole files in wrong places are damage: %s', async (_, harm) => {
  const network = await new Archives().run([0, 1, 2], 24);
  const member = network.members[0]!;
  const before = shown(member);
  await network.wait(1000);
  member.crash(() => true);
  harm(member);
  member.start();
  const answers = idsOf(1, 24).map((id) => {
    try {
      return (member.reader.byId(Buffer.from(id, 'hex')) ?? member.reader.requireComplete()) !== undefined;
    } catch (error) {
      return error.code;
    }
  });
  expect(answers).not.toContain(false);
  await network.wait(20_000);
  expect([member.codes.includes('ARCHIVE_DAMAGED'), member.wanted, shown(member)]).toEqual([true, [], before]);
  for (const first of [1, 11])
    expect(member.archivist.seals.proofOf({ commit: first, position: 0 }).seal.head).toMatchObject({ first });
});

const DAMAGES: Record<string, (member: Member) => void> = {
  'an entry of a sealed segment': (member) => member.damage(/^0+11-20-/, 3 * ROW + 33),
  'an entry of the open file': (member) => member.damage(/\.open$/, 3 * ROW + 33),
  "one bit of a client's name": (member) => member.damage(/^0+11-20-/, 3 * ROW + 118, 1),
  'a record of a sealed segment': (member) => member.damage(/^0+11\.bodies/, 40),
  'a record of the open file': (member) => member.damage(/^0+21\.bodies/, 40),
  'a whole file of records': (member) => member.disk.remove('000000000011.bodies'),
  'the roots of the pages': (member) => member.damage(/^0+11-20-/, 16 * ROW + 3),
  'the first footer': (member) => member.damage(/^0+11-20-/, 16 * ROW + 60),
  'the last footer': (member) => member.damage(/^0+11-20-/, -20),
  "the footer's length": (member) => member.damage(/^0+11-20-/, -7),
  'the state': (member) => member.damage(/^state$/, 30),
};

describe.each(['runs', 'is stopped'])('damage while a validator %s', (when) => {
  test.each(Object.entries(DAMAGES))(
    'to %s is repaired without a reader, and the clients keep their names',
    async (_, harm) => {
      const { network, member, before } = await withClients([0, 1, 2], 24);
      if (when !== 'runs') member.crash();
      harm(member);
      if (when !== 'runs') member.start();
      await network.wait(15_000);
      expect([member.codes.includes('ARCHIVE_DAMAGED'), member.wanted]).toEqual([true, []]);
      member.lines.length = 0;
      await network.run([0, 1, 2], 31);
      expect(shown(member).slice(0, before.length)).toEqual(before);
      for (const commit of [11, 21]) expect(member.archivist.seals.proofOf({ commit, position: 0 })).toBeDefined();
      expect(member.codes).not.toContain('ARCHIVE_DAMAGED');
    },
  );
});

test('a damaged record is never shown as deleted, and one peer is enough to restore it', async () => {
  const { network, member, before } = await withClients([0], 4);
  member.damage(/\.bodies$/, 40);
  expect(() => found(member, 'a-1').record()).toThrow(code('ARCHIVE_DAMAGED'));
  await network.wait(11_000);
  expect([member.wanted, member.archivist.history.damagedSegments]).toEqual([['records 1-1'], 1]);
  expect(member.lines).toContainEqual(expect.objectContaining({ level: 'warn', code: 'ARCHIVE_WANTED' }));
  expect(found(member, 'r-1').record()?.key).toBe('r-1');
  await network.run([1], 4);
  expect([shown(member), member.wanted]).toEqual([before, []]);
});

describe('members with damage in different places of one segment', () => {
  test.each([
    ['a sealed one', /^0+11-20-/, [0, 1, 2]],
    ['the open one', /\.open$/, [0, 1, 2]],
    ['a sealed one that only two keep', /^0+11-20-/, [0, 1]],
  ])('repair each other: %s', async (_, file, running) => {
    const { network, member, before } = await withClients([0, 1, 2], 24);
    const ids = member.ids;
    await network.wait(1000);
    for (const i of [0, 1, 2]) {
      const each = network.members[i]!;
      each.crash(() => true);
      if (running.includes(i)) each.damage(file, (1 + 2 * i) * ROW + 33);
    }
    for (const i of running) network.members[i]!.start();
    await network.wait(60_000);
    for (const i of running) expect([network.members[i]!.wanted, network.members[i]!.ids]).toEqual([[], ids]);
    expect(shown(member)).toEqual(before);
  });

  test('take no file that was cut short for whole', async () => {
    const { network, member } = await withClients([0, 1, 2], 24);
    await network.wait(1000);
    for (const i of [0, 1, 2]) network.members[i]!.crash(() => true);
    member.disk.truncate(fileOf(member, /^0+11-20-/), 8 * ROW);
    for (const i of [1, 2]) network.members[i]!.damage(/^0+11-20-/, 12 * ROW + 33);
    for (const i of [0, 1, 2]) network.members[i]!.start();
    const files = member.disk.names().filter((name) => name.startsWith('000000000011'));
    await network.wait(60_000);
    expect(member.wanted).toContain('decisions 14-20');
    expect(member.disk.names()).toEqual(expect.arrayContaining(files));
  });

  test('take no entry that a liar has changed', async () => {
    const { network, member, before } = await withClients([0, 1, 2], 24);
    for (const i of [0, 1, 2]) network.members[i]!.damage(/^0+11-20-/, (1 + 2 * i) * ROW + 33);
    network.members[1]!.tamper = ({ type }, answer) => (type === 'rows' ? answer.with(3, answer[3] ^ 1) : answer);
    await network.wait(60_000);
    expect([member.wanted, shown(member)]).toEqual([[], before]);
  });
});

describe('a validator without peers', () => {
  test('warns once of a lost file of records', async () => {
    const { network, member } = await withClients([0], 24);
    member.disk.remove('000000000011.bodies');
    await network.wait(15_000);
    expect(member.codes.filter((each) => each === 'ARCHIVE_DAMAGED')).toHaveLength(1);
  });

  test.each([0, 7, 15])('keeps its files, and reads all rows but the damaged row %i', async (row) => {
    const { network, member } = await withClients([0], 24);
    member.crash();
    const names = member.disk.names().filter((name) => name.startsWith('000000000011'));
    member.damage(/^0+11-20-/, row * ROW + 33);
    member.start();
    await network.wait(20_000);
    expect(readable(member, idsOf(1, 24))).toEqual(idsOf(1, 24).toSpliced(16 + row, 1));
    expect(member.disk.names()).toEqual(expect.arrayContaining(names));
    expect(() => member.ids).toThrow(code('ARCHIVE_DAMAGED'));
    expect(() => member.reader.requireComplete()).toThrow(/lacks the decisions of commits? 1/);
    expect(member.archivist.knowsKeys).toBe(false);

    const { givenUp } = await giveUpAt(network, member, { commits: { first: 1, last: 100 }, keys: true });
    const { first, last } = givenUp[0]!;
    expect([member.wanted, member.archivist.knowsKeys]).toEqual([[], true]);
    expect(readable(member, idsOf(1, 24))).toEqual(idsOf(1, 24).toSpliced(16 + row, 1));
    expect(() => member.ids).toThrow(code('CURSOR_PRUNED'));
    const listed = Array.from(member.reader.before(), ({ decided }) => toHex(decided.id));
    expect(listed.reverse()).toEqual([...idsOf(1, first - 1), ...idsOf(last + 1, 24)]);
    expect(member.reader.deletedText).toContain(`${first}`);
  });

  test('corrects one changed bit of a row', async () => {
    const { network, member, before } = await withClients([0], 24);
    member.crash();
    member.damage(/\.open$/, ROW + 5, 4);
    member.damage(/^0+11-20-/, 15 * ROW + 50, 4);
    member.start();
    await network.wait(5000);
    expect([shown(member), member.wanted, member.reader.isComplete]).toEqual([before, [], true]);
  });

  test('reads the rows of a file without a footer, and wants only its models', async () => {
    const { network, member } = await withClients([0], 24);
    member.crash();
    member.disk.truncate(fileOf(member, /^0+11-20-/), 16 * ROW + 40);
    member.start();
    await network.wait(5000);
    expect([member.ids, member.wanted]).toEqual([idsOf(1, 24), ['details 11-20']]);
    await network.run([1, 2], 24);
    expect([member.wanted, found(member, 'a-11').votes[0]!.model]).toEqual([[], '0123456789abcdef']);
  });

  test('does not take a file that was cut short for whole', async () => {
    const { network, member } = await withClients([0], 24);
    member.crash();
    member.disk.truncate(fileOf(member, /^0+11-20-/), 14 * ROW);
    member.start();
    await network.wait(5000);
    expect(readable(member, idsOf(11, 20))).toEqual(idsOf(11, 18));
    expect(() => member.ids).toThrow(code('ARCHIVE_DAMAGED'));
  });

  async function withDeletedKeys() {
    const network = new Archives();
    const member = network.members[0]!;
    member.options = { keepDecisions: 10 * COMMIT_MS };
    await network.run([0], 45);
    member.crash();
    return { network, member };
  }

  test('loses nothing with its state', async () => {
    const { network, member } = await withDeletedKeys();
    member.damage(/^state$/, 30, 1);
    member.start();
    await network.wait(5000);
    expect([member.ids, member.wanted]).toEqual([idsOf(31, 45), []]);
    expect([problemOf(member, 'a-1'), problemOf(member, 'new')]).toEqual(['taken', undefined]);
  });

  test('keeps its approved keys and its open file although the copy of the state is lost too', async () => {
    const { network, member } = await withDeletedKeys();
    for (const name of ['state', 'state.copy']) member.disk.remove(name);
    member.start();
    await network.wait(5000);
    expect(readable(member, idsOf(31, 45))).toEqual(idsOf(31, 45));
    expect(found(member, 'a-44').record()?.key).toBe('a-44');
    expect([problemOf(member, 'a-1'), problemOf(member, 'new')]).toEqual(['taken', 'unknown']);
  });

  test.each([5, 42])('deletes no file after its operator has put back the state of commit %i', async (commit) => {
    const network = new Archives();
    const member = network.members[0]!;
    member.options = { keepDecisions: 10 * COMMIT_MS };
    await network.run([0], commit);
    const older = contentOf(member, 'state');
    await network.run([0], 45);
    member.crash();
    for (const name of ['state', 'state.copy']) overwrite(member, name, older);
    member.options = { ...member.options, snapshotIndex: 45 };
    member.start();
    await network.wait(5000);
    expect(readable(member, idsOf(31, 45))).toEqual(idsOf(31, 45));
    expect([problemOf(member, 'a-1'), member.codes.includes('ARCHIVE_DAMAGED')]).toEqual(['taken', true]);
  });

  test('approves no new key after it has lost some, until its operator allows it', async () => {
    const { network, member } = await withDeletedKeys();
    member.damage(/^approved-/, 5);
    member.start();
    await network.wait(120_000);
    expect([member.wanted, problemOf(member, 'new')]).toEqual([['keys 1-30'], 'unknown']);
    await giveUpAt(network, member, { commits: { first: 1, last: 45 } });
    expect(problemOf(member, 'new')).toBe('unknown');
    await giveUpAt(network, member, { keys: true });
    expect([member.wanted, problemOf(member, 'new'), problemOf(member, 'a-26')]).toEqual([[], undefined, 'taken']);
  });
});

describe('decisions that only one member keeps', () => {
  function withOneKeeper(): Archives {
    const network = new Archives();
    for (const member of network.members.slice(0, 2)) member.options = { keepDecisions: 10 * COMMIT_MS };
    return network;
  }

  test('stay wanted while it is away, also after a restart, and come when it connects', async () => {
    const network = await withOneKeeper().run([0, 1, 2, 3], 45);
    const [keeper, member] = [network.members[2]!, network.members[3]!];
    for (const each of [keeper, member]) each.crash();
    member.disk.remove(fileOf(member, /^0+11-20-/));
    for (const _ of ['found', 'remembered']) {
      member.start();
      await network.wait(3_600_000);
      expect([member.wanted, member.archivist.history.missingCommits]).toEqual([['decisions 11-20'], 10]);
      expect(() => member.reader.requireComplete()).toThrow('lacks the decisions of commits 11 to 20');
      expect([member.archivist.knowsKeys, problemOf(member, 'a-11')]).toEqual([false, 'taken']);
      member.crash();
    }
    member.start();
    await network.wait(600_000);
    keeper.start();
    await network.wait(1000);
    expect([member.ids, member.wanted]).toEqual([idsOf(1, 45), ['details 11-19']]);
    expect(member.archivist.knowsKeys).toBe(true);
  });

  test('are fetched by a node that has the beginning of their segment', async () => {
    const network = await withOneKeeper().run([0, 1, 2, 3], 3);
    network.members[3]!.crash();
    await network.run([0, 1, 2], 45);
    const member = network.members[3]!.start(45);
    await network.wait(5000);
    expect([member.ids, member.reader.isComplete]).toEqual([idsOf(1, 45), true]);
  });

  test('are wanted again in a home whose release had given them up', async () => {
    const network = await withOneKeeper().run([0, 1, 2, 3], 45);
    const member = network.members[3]!;
    member.crash();
    member.disk.remove(fileOf(member, /^0+11-20-/));
    writeNextState(member.disk, { ...readState(member.disk)!, wants: undefined, skipped: [{ first: 11, last: 20 }] });
    useNextState(member.disk);
    member.start();
    await network.wait(5000);
    expect(member.ids).toEqual(idsOf(1, 45));
  });

  test('have no kinds and models until a second member agrees, and a filter by kind does not leave them out', async () => {
    const network = new Archives();
    for (const member of network.members) member.options = { keepBodiesMs: 5 * COMMIT_MS };
    await network.run([0, 1, 2], 20);
    for (const member of network.members.slice(1, 3)) member.crash();
    const newcomer = install(network, 20);
    await network.wait(5000);
    const finder = new DecisionFinder({ kernels, archive: newcomer.reader, outcomeOf: () => ({}) as never });
    const loans = () => finder.page({ kind: 'loan', after: BEGINNING }, 0, '').outcomes.length;
    expect([newcomer.ids, found(newcomer, 'a-1').kind, found(newcomer, 'a-19').kind]).toEqual([
      idsOf(1, 20),
      '',
      'loan',
    ]);
    expect([found(newcomer, 'a-1').votes[0]!.model, newcomer.wanted]).toEqual(['', ['details 1-9', 'details 11-19']]);
    expect(loans).toThrow(code('NODE_STARTING'));
    network.members[1]!.start();
    await network.wait(5000);
    expect([shown(newcomer), newcomer.wanted, loans()]).toEqual([shown(network.members[0]!), [], 32]);
  });
});

test('a newcomer with a retention does not want what all members have deleted', async () => {
  const network = new Archives();
  for (const member of network.members) member.options = { keepDecisions: 15 * COMMIT_MS - 1 };
  await network.run([0, 1, 2], 45);
  const newcomer = install(network, 45);
  await network.wait(5000);
  expect([newcomer.ids, newcomer.wanted]).toEqual([idsOf(31, 45), []]);
});

test.each([0, 1, 2])('a newcomer shows the true votes although member %i changes models and logits', async (liar) => {
  const network = await new Archives().run([0, 1, 2], 24);
  const lie = { models: new Array(4).fill('ffffffffffffffff'), logits: [128, 128, 128, 128] };
  network.members[liar]!.tamper = ({ type }, answer) =>
    type === 'rows'
      ? Buffer.concat(decodeRows(answer!, 4).map((row) => encodeRow({ ...row, note: { ...row.note, ...lie } })))
      : answer;
  const newcomer = install(network, 24);
  await network.wait(5000);
  expect([shown(newcomer), newcomer.wanted]).toEqual([shown(network.members[0]!), []]);
});

test.each([
  ['slow members supply it', 700, []],
  ['no member answers', undefined, ['ARCHIVE_WANTED']],
])('missing history gets a warning only if it stays missing: %s', async (_, delayMs, warnings) => {
  const network = await new Archives().run([0, 1, 2], 60);
  for (const peer of network.members.slice(0, 3))
    peer.tamper = (_, answer) =>
      new Promise((resolve) => delayMs && network.clock.after(delayMs, () => resolve(answer)));
  const member = install(network, 60);
  await network.wait(6000);
  expect(member.wanted).not.toEqual([]);
  await network.wait(11 * 60_000);
  expect(member.wanted.length).toBe(warnings.length);
  expect(member.lines.filter(({ level }) => level === 'warn').map(({ code }) => code)).toEqual(warnings);
});
