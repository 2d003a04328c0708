import { createRequire } from 'node:module';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../src/connect.ts';
import { keepMasks, MASKS_PART } from '../../../src/home/mask-notes.ts';
import { copyArchive } from '../../../src/node/archive/stored-archive.ts';
import { schemaOf } from '../../../src/records/schema.ts';
import { rowsOf, runPq } from '../../cli/members.ts';
import { temporaryDirectory } from '../../node/temporary.ts';
import { CARD_SCHEMA, KIND, payment, startMaskedNetwork } from '../../support/masked-network.ts';
import { releasedProgram } from '../../support/released-program.ts';
import vectors from './mask-vectors.json' with { type: 'json' };

const OLD = 'masked.old';
const REFUSED = [KIND, 'masked.rejected', 'masked.later'];
const RULES = [{ when: 'amount > 1000', verdict: 'reject' }, { otherwise: 'approve' }];
const rules = Object.fromEntries([OLD, ...REFUSED].map((kind) => [kind, RULES]));

test('only a kind whose plain records release 0.3.0 has approved stays plain', async ({ skip }) => {
  const released = releasedProgram('cb91f39a', skip);
  let program = released;
  const settings = () => ({ masks: undefined, schemas: undefined, rules });
  const network = await startMaskedNetwork({ validators: 1, program: () => program, settings });
  onTestFinished(() => network.stop());
  const propose = (record) => network.nodes[0].propose(record);
  const restartWith = (used) => {
    program = used;
    return network.restart(0).then(() => network.nodes[0].ready?.());
  };
  // Today's client does not work with a node of that release.
  const send = (record) => network.call(0, 'Propose', { record, wait: '30s' });
  const { id } = await send(payment('a', {}, OLD));
  await send(vectors.records[0].masked);
  expect(await send(payment('a'))).toMatchObject({ act: 'YES' });
  await send(payment('a', { amount: 5000 }, 'masked.rejected'));
  await network.nodes[0].stop();

  const copy = temporaryDirectory();
  MASKS_PART.travel[0].copy(network.homes[0], copy);
  expect(keepMasks(copy, new Map())).toEqual(new Set([OLD]));
  // A backup of release 0.3.0 has no records, so the schema tells which kind is masked.
  const backup = temporaryDirectory();
  copyArchive(join(network.homes[0], 'data/archive'), join(backup, 'archive'));
  const schema = await schemaOf({ type: 'object', properties: { _mask: { type: 'string' } } });
  expect(keepMasks(backup, new Map([[KIND, schema]]))).toEqual(new Set([OLD]));

  await restartWith(undefined);
  await restartWith(released);
  expect(await send(payment('a', {}, 'masked.later'))).toMatchObject({ act: 'YES' });
  await restartWith(undefined);
  expect(await propose(payment('a', {}, OLD))).toMatchObject({ id });
  const client = await createRequire(released)('../connect.js').connect(network.urls, { genesis: network.genesis });
  expect(await client.propose(payment('b', {}, OLD))).toMatchObject({ act: 'YES', key: 'b', verified: true });
  const present = await connect(network.urls, { genesis: network.genesis });
  expect(await present.propose(payment('e', {}, OLD))).toMatchObject({ act: 'YES', key: 'e', verified: true });
  const table = network.write('old.jsonl', payment('f', {}, OLD));
  const { stdout } = await runPq(copy, ['propose', table, '--no-key', '--api', network.urls[0]]);
  expect(rowsOf(stdout)).toMatchObject([{ key: 'f', act: 'YES' }]);
  const records = [OLD, ...REFUSED].map((kind) => payment('c', {}, kind));
  const { results } = await network.call(0, 'Mask', { records });
  expect(results.map(({ code }) => code)).toEqual(['MASK_UNUSED', ...REFUSED.map(() => 'RECORD_UNMASKED')]);
  for (const record of [...records.slice(1), payment('d', { _mask: '' })])
    await expect(propose(record)).rejects.toMatchObject({ code: 'RECORD_UNMASKED' });

  const masked = {
    masks: { [OLD]: network.masksOf(0)[KIND] },
    schemas: { [OLD]: network.write('old.json', CARD_SCHEMA) },
  };
  await expect(network.restart(0, masked)).rejects.toMatchObject({ code: 'MASK_CHANGED' });
});
