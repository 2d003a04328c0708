/** A disk that fills up, and damage that no peer can repair. */

import { expect, test, vi } from 'vitest';
import { PqError } from '../../../src/common/errors.ts';
import { placeOf } from '../../support/proposal-lists.ts';
import { Archives, COMMIT_MS, idsOf, type Member, proposalOf } from './archives.ts';

const problemOf = (member: Member, key: string) => member.archivist.keys.problemOf(...placeOf(proposalOf(key, 2)));
const rangesOf = ({ disk }: Member) =>
  disk
    .names()
    .flatMap((name) => /^0*(\d+-\d+)-.*\.segment$/.exec(name)?.[1] ?? [])
    .sort();

/** Lets one write of a member's disk fail, after so many others. Returns a function that tells whether it has failed. */
function failWrite({ disk }: Member, after: number): () => boolean {
  const write = disk.write.bind(disk);
  let left = after;
  disk.write = (...args) => {
    if (left-- === 0) throw new PqError('STORE_DISK_FULL', 'The disk is full.');
    write(...args);
  };
  return () => left < 0;
}

test('after any write has failed, a stop and a start restore every decision in its segment', async () => {
  for (let after = 0; ; after++) {
    const network = await new Archives().run([0], 7);
    const member = network.members[0]!;
    const hasFailed = failWrite(member, after);
    try {
      member.run(12);
    } catch (error) {
      expect(error).toMatchObject({ code: 'STORE_DISK_FULL' });
    }
    if (!hasFailed()) return expect(after).toBeGreaterThan(5);
    await Promise.all([member.archivist.stop(), network.wait(100)]);
    member.crash(() => true);
    member.start(7, 23);
    await network.wait(5000);
    expect(member.ids, `write ${after}`).toEqual(idsOf(1, 23));
    expect([rangesOf(member), member.codes], `write ${after}`).toEqual([['1-10', '11-20'], []]);
  }
});

test("a full disk during the first start of an older home loses none of the state's keys", async () => {
  const network = new Archives();
  const member = network.members[0]!;
  failWrite(member, 0);
  expect(() => member.start(14)).toThrow('full');
  await Promise.all([member.archivist.stop(), network.wait(100)]);
  member.crash(() => true);
  member.start(14);
  await network.run([0], 45);
  expect([problemOf(member, 'a-1'), problemOf(member, 'new')]).toEqual(['taken', undefined]);
});

test('damage in a segment without a seal does not stop the removal of old blocks, and its certificates are kept', async () => {
  const network = new Archives();
  const member = network.members[0]!;
  const of = vi.fn(() => undefined);
  member.options = { certificates: { of, newestIndex: 0 } };
  await network.run([0], 14);
  member.damage(/^0+1-10-/, 33);
  for (const _ of ['found now', 'known already']) {
    of.mockClear();
    await Promise.all([member.archivist.release(11), network.wait(1000)]);
    for (const commit of [1, 9]) expect(of).toHaveBeenCalledWith(commit);
  }
});

test('a damaged segment is deleted when it is too old, and its keys come from the peers', async () => {
  const network = new Archives();
  for (const member of network.members) member.options = { keepDecisions: 30 * COMMIT_MS };
  const member = (await network.run([0, 1, 2], 35)).members[0]!;
  await network.run([1, 2], 45);
  member.damage(/^0+1-10-/, 33);
  await network.run([0, 1, 2], 55);
  expect(member.ids).toEqual(idsOf(21, 55));
  expect([problemOf(member, 'a-1'), problemOf(member, 'new')]).toEqual(['taken', undefined]);
});

test('the keys of a lost segment come from peers that have deleted it', async () => {
  const network = new Archives();
  for (const member of network.members.slice(1)) member.options = { keepDecisions: 10 * COMMIT_MS };
  const member = (await network.run([0, 1, 2, 3], 45)).members[0]!;
  member.crash();
  member.disk.remove(member.disk.names().find((name) => /^0+1-10-/.test(name))!);
  member.start();
  await network.wait(5000);
  expect(member.reader.isComplete).toBe(false);
  expect([problemOf(member, 'a-1'), problemOf(member, 'new')]).toEqual(['taken', undefined]);
});
