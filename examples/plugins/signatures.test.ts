import assert from 'node:assert/strict';
import { generateKeyPairSync, sign } from 'node:crypto';
import { test } from 'node:test';
import { Agent, type JsonRecord } from 'photon-quasar';
import plugin from './signatures.ts';

test('one forged voucher rejects its batch', async (t) => {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  process.env.ISSUER_KEY = String(publicKey.export({ type: 'spki', format: 'pem' }));
  const agent = new Agent();
  agent.configure({ timeoutPhase: 5_000 });
  const service = await plugin({ agent, dataFolder: '.' });
  t.after(() => service?.close?.());
  const verdictOn = async (vouchers: JsonRecord['data'][string]) =>
    (await agent.validateProposal({ kind: 'batch', data: { vouchers } }))?.verdict;
  const signed = Array.from({ length: 50 }, (_, i) => {
    const text = `Voucher ${i}`;
    return { text, signature: sign(null, Buffer.from(text), privateKey).toString('base64') };
  });

  assert.equal(await verdictOn(signed), 'abstain');
  assert.equal(await verdictOn([...signed, { ...signed[0], text: 'Voucher 50' }]), 'reject');
  assert.equal(await verdictOn([null]), 'reject');
  assert.equal(await verdictOn('none'), 'reject');
});
