import { expect, test } from 'vitest';
import { lackOfHistory, shortfallOf } from '../../../src/cli/commands/committee-quorum.ts';
import { publicIdentity } from '../../../src/crypto/identity.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { committeeOf } from '../../../src/protocol/committee/committee.ts';
import { applyUpgrade, emptyUpgrade } from '../../../src/protocol/committee/upgrade.ts';
import { devnetGenesis, devnetIdentity } from '../../../src/validator/devnet.ts';

const keys = publicIdentity(devnetIdentity(9));
const join = (stake) => ({ joins: [{ ...keys, name: 'new', stake }] });
const rotate = (author) => ({ rotations: [{ ...keys, author }] });

test.each([
  ['a join while all sign', 4, [0, 1, 2, 3], join(1), undefined, undefined],
  ['a join while one is down', 4, [0, 1, 2], join(1), 'with flag', 'node-4, new'],
  ['a join with a large stake', 4, [0, 1, 2, 3], join(2), 'with flag', 'new'],
  ['a join in place of the member that is down', 4, [0, 1, 2], { ...join(1), leaves: [3] }, undefined, undefined],
  ['a leave while another member is down', 4, [0, 1, 2], { leaves: [0] }, 'with flag', 'node-4'],
  [
    'more stake for the member that is down',
    4,
    [0, 1, 2],
    { stakes: [{ author: 3, stake: 2 }] },
    'with flag',
    'node-4',
  ],
  ['new keys for the member that is down', 4, [0, 1, 2], rotate(3), undefined, undefined],
  ['new keys while another member is down', 4, [0, 1, 2], rotate(0), 'with flag', 'node-1, node-4'],
  ['new keys for a member that every quorum needs', 2, [0, 1], rotate(0), 'yes', 'node-1'],
  ['new keys while two are down', 4, [0, 1], rotate(3), 'never', 'node-3, node-4'],
])('the signing stake is compared with the quorum for %s', (_, size, signers, change, mayPropose, missing) => {
  const genesis = devnetGenesis(size);
  const validators = genesis.validators.map((validator) => ({ ...validator, stake: 1 }));
  const committee = committeeOf(loadKernels(), {
    ...genesis,
    validators,
    parameters: { ...genesis.parameters, leadersPerRound: 1 },
  });
  const next = applyUpgrade(committee, { ...emptyUpgrade(committee), ...change });
  const shortfall = shortfallOf({ signers, members: validators }, committee, next);
  expect(shortfall?.mayPropose).toBe(mayPropose);
  expect(shortfall?.error.data.missing).toBe(missing);
});

const weigh = (stake) => ({ ...rotate(0), stakes: [{ author: 0, stake }] });

test.each([
  ['new keys with two thirds of the stake', 50, [0, 1, 2], weigh(4), undefined],
  ['new keys with more', 50, [0, 1, 2], weigh(5), 'CONFIG_RETENTION'],
  ['the same while all blocks are kept', 1, [0, 1, 2], weigh(5), undefined],
  ['new keys with two thirds while a member is down', 50, [0, 1], weigh(4), 'CONFIG_RETENTION'],
  ['a join with a large stake', 50, [0, 1, 2], join(7), 'CONFIG_RETENTION'],
  ['more stake for a member that is down', 50, [0, 1], { stakes: [{ author: 2, stake: 9 }] }, undefined],
])('the sources of history are checked for %s', (_, blocksFrom, signers, change, code) => {
  const genesis = devnetGenesis(3);
  const validators = genesis.validators.map((validator) => ({ ...validator, stake: 1 }));
  const committee = committeeOf(loadKernels(), { ...genesis, validators });
  const next = applyUpgrade(committee, { ...emptyUpgrade(committee), ...change });
  expect(lackOfHistory({ signers, members: validators, history: { blocksFrom } }, committee, next)?.code).toBe(code);
});
