import { expect, onTestFinished, test, vi } from 'vitest';
import { calibrateModel } from '../../src/cli/model/calibrate.ts';
import { autoencoder, write } from '../agent/fixtures.ts';
import { fileOf } from '../tables/files.ts';

/** One record in 50 is bad. The error of the autoencoder grows with `amountOf`. */
async function calibrated(amountOf) {
  const rows = Array.from({ length: 2000 }, (_, i) => `${amountOf(i)},${Number(i % 50 === 0)}`);
  const file = write(autoencoder(), { kind: 'loan', input: ['amount', 'amount', 'amount'] });
  const spies = [process.stdout, process.stderr].map((stream) => vi.spyOn(stream, 'write').mockReturnValue(true));
  onTestFinished(() => void vi.restoreAllMocks());
  const options = { allowOperator: [], label: 'label' };
  const error = await calibrateModel(file, fileOf(['amount,label', ...rows].join('\n')), options).catch((each) => each);
  const [stdout, stderr] = spies.map(({ mock }) => mock.calls.map(([text]) => text).join(''));
  return { error, stdout, stderr };
}

test('pq model calibrate advises no fit for scores that say nothing about the labels', async () => {
  expect(await calibrated((i) => 1 + (i % 3))).toMatchObject({ error: { code: 'MODEL_NO_FIT' }, stdout: '' });
});

test('pq model calibrate says if the default thresholds would approve most bad records', async () => {
  const { stdout, stderr } = await calibrated((i) => (i % 250 === 0 ? 30 : 1 + (i % 3)));
  expect(stdout).toMatch(/"a":0\.\d+,"b":-4\./);
  expect(stderr).toContain('would then approve 32 of the 40 bad records');
});

test('pq model calibrate has no remark on a fit that separates the labels', async () => {
  expect((await calibrated((i) => (i % 50 === 0 ? 30 : 1 + (i % 3)))).stderr).toMatch(/^Fitted on 2000 records.*\n$/);
});
