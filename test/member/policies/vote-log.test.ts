import { expect, test } from 'vitest';
import { isWholeVoteFile, VoteLog } from '../../../src/member/policies/vote-log.ts';
import { SimArchiveDisk } from '../../../src/sim/edges/archive-disk.ts';

const POLICY = '0123456789abcdef';
const VOTES = [
  { verdict: 1, p: 0.25, windows: [3, null, 0.1 + 0.2] },
  { verdict: 2, p: 0.75 },
  { verdict: 3, p: 0.5, windows: [1, 'unknown', 2], details: { failed: true } },
  { verdict: 1, p: 0.125, windows: [-7, 1, 2], details: { failed: true } },
].map((vote, i) => ({ ...vote, id: new Uint8Array(32).fill(i + 101) }));
/** These votes in each version of the format. Never write them again. */
const FILES = {
  pqv1: 'cHF2MfEAAACVVfLNASNFZ4mrze8EAGVlZWVlZWVlZWVlZWVlZWVmZmZmZmZmZmZmZmZmZmZmZ2dnZ2dnZ2dnZ2dnZ2dnZ2hoaGhoaGhoaGhoaGhoaGgBAgMBAAAAAAAA0D8AAAAAAADoPwAAAAAAAOA/AAAAAAAAwD97IjAiOnsid2luZG93cyI6WzMsbnVsbCwwLjMwMDAwMDAwMDAwMDAwMDA0XX0sIjIiOnsiZmFpbGVkIjp0cnVlLCJ3aW5kb3dzIjpbMSwidW5rbm93biIsMl19LCIzIjp7ImZhaWxlZCI6dHJ1ZSwid2luZG93cyI6Wy03LDEsMl19fQ==',
  pqv2: 'cHF2MuUAAAD0Nd0xASNFZ4mrze8EAGVlZWVlZWVlZWVlZWVlZWVmZmZmZmZmZmZmZmZmZmZmZ2dnZ2dnZ2dnZ2dnZ2dnZ2hoaGhoaGhoaGhoaGhoaGgBAgMBAAAAAAAA0D8AAAAAAADoPwAAAAAAAOA/AAAAAAAAwD8DAAADAAAAAAAACEAAAAAAAAD4fzQzMzMzM9M/AAAAAAAAHMAAAAAAAADwPwAAAAAAAABAeyIyIjp7ImZhaWxlZCI6dHJ1ZSwid2luZG93cyI6WzEsInVua25vd24iLDJdfSwiMyI6eyJmYWlsZWQiOnRydWV9fQ==',
};

function expectVotesOn(disk) {
  const log = new VoteLog(disk, () => 1);
  for (const { id, windows, details, ...vote } of VOTES)
    expect(log.near(id, 1)).toEqual({ ...vote, policy: POLICY, details: windows && { ...details, windows } });
}

test('the log of votes gives back known, missing and unknown windows', () => {
  const disk = new SimArchiveDisk();
  new VoteLog(disk, () => 1).add(
    POLICY,
    {
      records: VOTES.map(({ id, verdict }) => ({ payload: { ids: id }, position: 0, verdict })),
      p: VOTES.map(({ p }) => p),
      details: VOTES.map(({ details }) => details),
      windows: VOTES.map(({ windows }) => windows),
    },
    5,
  );
  expectVotesOn(disk);
  const [name] = disk.names();
  const file = Buffer.alloc(disk.size(name));
  disk.read(name, 0, file);
  expect(file.toString('base64')).toBe(FILES.pqv2);
});

test.each(Object.entries(FILES))('a file of votes in the format %s is read whole', (_, base64) => {
  const [disk, file] = [new SimArchiveDisk(), Buffer.from(base64, 'base64')];
  disk.write('000000000000001-000000000000005.votes', 0, file);
  expect(isWholeVoteFile(file)).toBe(true);
  expectVotesOn(disk);
});
