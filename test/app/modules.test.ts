import { expect, test } from 'vitest';
import { RECEIPT } from '../../src/app/application.ts';
import { Modules } from '../../src/app/modules.ts';
import { recordKey, recordProposal } from '../../src/app/record-format.ts';
import { toHex } from '../../src/common/bytes.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { encodeProposal, identifyProposal } from '../../src/protocol/blocks/proposal.ts';
import { MALFORMED } from '../../src/protocol/conflict-keys.ts';
import type { IdentifiedProposal } from '../../src/protocol/types.ts';
import { devnetGenesis } from '../../src/validator/devnet.ts';
import { listOf } from '../support/proposal-lists.ts';

const kernels = loadKernels();
const CONTEXT = { publicKeyOf: () => undefined, dataOf: () => undefined };
const parts = { kernels, chainId: new Uint8Array(32) };
const { state } = devnetGenesis(1).application;
const record = identifyProposal(
  kernels,
  encodeProposal(recordProposal(kernels, { kind: 'loan', key: 'a', data: {} }, new Uint8Array(16), 1)),
);

function started(): Modules {
  const modules = new Modules(parts);
  modules.initChain(state);
  return modules;
}

function ofKind(kind: number): IdentifiedProposal {
  return identifyProposal(kernels, encodeProposal({ ...record.proposal, kind }));
}

test('each proposal goes to the module of its kind, and one root certifies the state of all', () => {
  const modules = started();
  const before = modules.info().stateRoot;
  const { counts, keys } = modules.keysOf(listOf([ofKind(1), record, ofKind(200), record]));
  expect(counts).toEqual([MALFORMED, 1, MALFORMED, 1]);
  expect(toHex(keys)).toBe(toHex(kernels.sha3_256(record.proposal.sender)).repeat(2));
  expect(modules.checkTx(ofKind(200), CONTEXT)).toMatchObject({ ok: false, code: 'MALFORMED' });
  const approved = listOf([ofKind(200), record, ofKind(2), record]);
  const { receipts, stateRoot } = modules.finalizeBlock({ index: 1, timestampMs: 0, approved });
  expect(receipts).toEqual([RECEIPT.MALFORMED, RECEIPT.OK, RECEIPT.MALFORMED, RECEIPT.KEY_EXISTS]);
  expect(toHex(stateRoot)).not.toBe(toHex(before));
  expect(modules.recordKeys.idOf(recordKey(kernels, 'loan', 'a'))).toEqual(record.id);
});

test('a snapshot brings back the state of every module', () => {
  const modules = started();
  modules.finalizeBlock({ index: 5, timestampMs: 0, approved: listOf([record]) });
  const info = modules.info();
  const pieces = [...modules.snapshot().pieces];
  const restored = started();
  restored.restore(pieces, info);
  expect(restored.info()).toEqual(info);
  const invalid = expect.objectContaining({ code: 'APP_SNAPSHOT_INVALID' });
  expect(() => restored.restore(pieces.slice(0, 1), info)).toThrow(invalid);
  expect(() => restored.restore([...pieces, pieces[0]!], info)).toThrow(invalid);
  expect(() => restored.restore(pieces, { ...info, lastIndex: 6 })).toThrow(invalid);
  expect(restored.info()).toEqual(info);
});

test('genesis names the modules of a chain', () => {
  for (const wrong of [null, {}, { other: {} }, { records: { a: 1 } }, { payments: 5 }]) {
    expect(() => new Modules(parts).initChain(wrong)).toThrow(expect.objectContaining({ code: 'APP_STATE_INVALID' }));
  }
  const onlyRecords = new Modules(parts);
  onlyRecords.initChain({ records: {} });
  expect(onlyRecords.keysOf(listOf([ofKind(1)])).counts).toEqual([MALFORMED]);
  expect(() => onlyRecords.initChain({ records: {} })).toThrow(expect.objectContaining({ code: 'APP_INITIALISED' }));
});
