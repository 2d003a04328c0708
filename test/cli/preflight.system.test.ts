/** The commands run in this process, because a process for each wrong value would take minutes. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { expect, test } from 'vitest';
import { examine } from '../../src/cli/commands/operator/doctor.ts';
import { addStartCommand } from '../../src/cli/commands/operator/start.ts';
import { freePorts } from '../../src/devnet/ports.ts';
import { enterNetwork } from '../../src/home/home.ts';
import { parseGenesis } from '../../src/protocol/committee/genesis.ts';
import { readKeys, writeKeystore } from '../../src/store/keystore.ts';
import { givenSettings } from '../../src/validator/given-settings.ts';
import { parseSettings, SETTING_NAMES } from '../../src/validator/settings.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { runPq } from './members.ts';

const LOWEST_SCRYPT_N = 2 ** 14;
const FILES = {
  password: 'correct horse',
  junk: 'junk',
  'empty.json': '{}',
  'loan.json': JSON.stringify({ kind: 'loan', input: ['amount'], weights: [1], bias: -9 }),
  'other.schema.json': JSON.stringify({ type: 'object', properties: { sum: { type: 'number' } } }),
  'long.json': JSON.stringify({ kind: 'loan', windows: { n: { by: 'id', over: '3000d', value: 'count' } } }),
  'labels.csv': 'amount,label\n5,0\n500,1\n',
};
const LEARNING = { learn: 'home:labels.csv', forests: { loan: { alone: 'reject' } } };

/** The first setting of each entry is the wrong one. Where a setting allows it, the value is well formed. */
const wrongSettings = (port: number, api: number) => [
  { listen: 'nowhere' },
  { clientListen: `127.0.0.1:${api}` },
  { advertise: 'nowhere' },
  { peers: ['nowhere'] },
  { joining: 'perhaps' },
  { epochs: 'home:gone' },
  { epochs: 'home:junk' },
  { checkpoint: 'home:gone' },
  { checkpoint: 'home:empty.json' },
  { roundDelay: '5s' },
  { api: port },
  { api: `0.0.0.0:${api}` },
  { metricsListen: api },
  { apiTokenFile: 'home:junk' },
  { apiTokenFile: 'home:gone' },
  { clientAuth: 'never' },
  { openApi: true, api: `0.0.0.0:${api}`, plainHttp: true },
  { plainHttp: 'perhaps' },
  { apiCert: 'home:junk', apiKey: 'home:junk' },
  { apiKey: 'home:junk' },
  { apiClientCa: 'home:junk' },
  { apiOrigins: ['desk.example'] },
  { reportAnyMember: 'perhaps' },
  { traces: 'perhaps' },
  { maxProposalsPerSec: 0 },
  { policy: 'home:gone' },
  { replacePolicy: 'last' },
  { models: ['home:loan.json', 'home:junk'] },
  { reject: ['threat'] },
  { plugins: ['home:gone.ts'] },
  { shadowModels: ['home:junk'] },
  { schemas: { loan: 'home:other.schema.json' } },
  // Tests refuse only a new policy, and an earlier case may have left the usual one in the home.
  { tests: { loan: 'home:missing.csv' }, confidenceThreshold: 0.8 },
  { masks: { 'masked.loan': { open: ['amount'], secret: 'home:junk' } } },
  { windows: ['home:long.json'], keepDecisions: '2d' },
  { allowOperator: [{}] },
  { confidenceThreshold: 2 },
  { thresholds: { loan: { approveBelow: 0.9, rejectAbove: 0.1 } } },
  { combine: { loan: 'best' } },
  { rules: { loan: [{ when: 'amount >', verdict: 'reject' }] } },
  { lists: { blocked: 'home:gone' } },
  { timeoutPhase: '5s' },
  { review: { card: { models: ['home:loan.json'] } } },
  { learn: 'home:gone', forests: LEARNING.forests },
  { learn: LEARNING.learn },
  { forests: { loan: {} }, privacy: { epsilon: 8 } },
  { privacy: { epsilon: -1 } },
  { plainGradients: 'perhaps' },
  { learnLabel: 'state', ...LEARNING },
  { learnReject: ['1'], learnApprove: ['1'], ...LEARNING },
  { learnApprove: ['0'], learnReject: ['0'], ...LEARNING },
  { learnDecimal: 'dot' },
  { learnEncoding: 'ansi' },
  { learnSheet: {} },
  { passwordFile: 'home:junk' },
  { signer: 'pen' },
  { signerTls: 'home:gone', signer: `tls:127.0.0.1:${port}` },
  { retain: 0 },
  { retainBytes: 'much' },
  { keepDecisions: '1h' },
  { snapshotEvery: 0, retain: 100 },
];

test('the doctor and the start agree on a wrong value of every setting', async () => {
  const folder = temporaryDirectory();
  const home = join(folder, 'a');
  const [port, api] = await freePorts(2);
  await runPq(folder, `init --home a --name a --address 127.0.0.1:${port}`, undefined, { PQ_PASSWORD: FILES.password });
  await runPq(folder, 'genesis create a/validator.json --chain loans');
  await enterNetwork(home, parseGenesis(JSON.parse(readFileSync(join(folder, 'genesis.json'), 'utf8'))));
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(home, name), text);
  const keystore = join(home, 'keystore.json');
  const { seed } = await readKeys(keystore, FILES.password);
  await writeKeystore(keystore, seed, FILES.password, { scryptN: LOWEST_SCRYPT_N, overwrite: true });
  const findingsWith = async (changes: object) => {
    const settings = {
      listen: `127.0.0.1:${port}`,
      api,
      models: ['home:loan.json'],
      passwordFile: 'home:password',
      ...changes,
    };
    writeFileSync(join(home, 'config.yaml'), JSON.stringify(settings));
    const findings = await examine(home, () => parseSettings(givenSettings(home, {}, {})));
    return findings.filter(({ mend }) => mend !== null);
  };

  expect(await findingsWith(LEARNING)).toEqual([]);
  expect(await findingsWith({ thresholds: { loans: { approveBelow: 0.1, rejectAbove: 0.9 } } })).toMatchObject([
    { about: 'kinds' },
  ]);
  const cases = wrongSettings(port, api);
  expect(new Set(cases.map((changes) => Object.keys(changes)[0]))).toEqual(new Set(SETTING_NAMES));
  for (const changes of cases) {
    const title = JSON.stringify(changes);
    const wrong = (await findingsWith(changes)).filter(({ isWarning }) => !isWarning);
    expect(wrong, `${title}: ${JSON.stringify(wrong)}`).toHaveLength(1);
    const program = new Command();
    addStartCommand(program);
    // The doctor knows both users of a port, so it has better words than the start.
    const expected = wrong[0].about.startsWith('port') ? /port/i : wrong[0].mend;
    await expect(program.parseAsync(['start', '--home', home], { from: 'user' }), title).rejects.toThrow(expected);
  }
});
