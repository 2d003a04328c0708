import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { temporaryDirectory } from '../../node/temporary.ts';
import { seeded } from '../../support/random.ts';
import { Running } from '../running.ts';

/** Payments of which the large ones with certain words are fraud. */
function payments(count: number): string {
  const random = seeded(3);
  const rows = Array.from({ length: count }, (_, i) => {
    const isFraud = random.below(2) === 1;
    const word = ['rent', 'food', 'prize', 'gift'][2 * Number(isFraud && random.below(4) > 0) + random.below(2)];
    return `${word} ${i},${(isFraud ? 50 : 0) + random.below(100)}.5,${isFraud ? 'fraud' : 'ok'}`;
  });
  return `memo,amount,class\n${rows.join('\n')}\n`;
}

describe('pq learn', () => {
  it('learns from a file in spite of a liar, and writes a model that judges records', async () => {
    const folder = temporaryDirectory();
    writeFileSync(join(folder, 'payments.csv'), payments(800));
    const outputs = ['--out', 'learned.json', '--svg', 'curve.svg', '--json', 'figures.json'];
    const learn = new Running(['learn', 'payments.csv', '--liars', '1', '--rounds', '100', ...outputs], folder);
    expect([await learn.code(), learn.output]).toEqual([0, expect.stringContaining('All nodes hold one model')]);
    const read = (name: string): string => readFileSync(join(folder, name), 'utf8');
    const { withLiar, average, hashes, inForceRound, thresholds } = JSON.parse(read('figures.json'));
    expect(withLiar).toBeTypeOf('number');
    expect(inForceRound).toBe(100);
    expect(JSON.parse(read('learned.json')).thresholds).toEqual(thresholds);
    expect(learn.output).toMatch(/bad rejected.*\n1 %, 5 %/);
    expect(average).toBeLessThan(0.5);
    expect([hashes.length, new Set(hashes).size]).toEqual([4, 1]);
    expect(read('curve.svg')).toMatch(/^<svg[\s\S]*<polyline points="[\d., ]+"[\s\S]*<\/svg>\n$/);

    const check = new Running(['model', 'check', 'learned.json'], folder);
    expect([await check.code(), check.output]).toEqual([
      0,
      expect.stringContaining('memo (a text), amount (a number)'),
    ]);
    writeFileSync(join(folder, 'new.csv'), 'memo,amount\nprize 1,140.5\nrent 2,3.5\n');
    const score = new Running(['model', 'score', 'learned.json', 'new.csv'], folder);
    expect([await score.code(), score.output]).toEqual([0, expect.stringMatching(/^2,.*REJECT\n3,.*APPROVE$/m)]);
  });

  it('writes a network with --layers, which approves no text that it has cut', async () => {
    const folder = temporaryDirectory();
    writeFileSync(join(folder, 'payments.csv'), payments(800));
    const learn = (layers) =>
      new Running(
        ['learn', 'payments.csv', '--members', '1', '--rounds', '40', '--layers', layers, '--out', 'm.json'],
        folder,
      );
    const tooWide = learn('500');
    expect(await tooWide.code()).toBe(2);
    expect(tooWide.output).toMatch(/MODEL_LAYERS[\s\S]*Give\s+--layers\s+\d+/);
    expect(await learn('16,8').code()).toBe(0);
    const model = JSON.parse(readFileSync(join(folder, 'm.json'), 'utf8'));
    expect(model.hidden).toEqual([16, 8]);
    writeFileSync(join(folder, 'm.json'), JSON.stringify({ ...model, thresholds: undefined }));
    const long = 'rent '.repeat(60).slice(0, 253);
    writeFileSync(join(folder, 'new.csv'), `memo,amount\nprize ${long},140.5\n${long},3.5\n${long}t prize,3.5\n`);
    const score = new Running(['model', 'score', 'm.json', 'new.csv'], folder);
    expect(await score.code()).toBe(0);
    expect(score.output).toMatch(/^2,.*REJECT\n3,.*APPROVE\n4,.*ABSTAIN$/m);
  });

  it('shows the price of privacy', async () => {
    const folder = temporaryDirectory();
    writeFileSync(join(folder, 'payments.csv'), payments(800));
    const options = [
      '--members',
      '1',
      '--rounds',
      '10',
      '--epsilon',
      '0.1',
      '--json',
      'figures.json',
      '--out',
      'm.json',
    ];
    const learn = new Running(['learn', 'payments.csv', ...options], folder);
    expect([await learn.code(), learn.output]).toEqual([0, expect.stringContaining('this network without privacy')]);
    expect(learn.output.replace(/\s+/g, ' ')).toContain('again with epsilon 0.1, the total is 0.2');
    const { together, withoutPrivacy, inForceRound } = JSON.parse(readFileSync(join(folder, 'figures.json'), 'utf8'));
    expect(together).toBeTypeOf('number');
    expect(withoutPrivacy).toBeTypeOf('number');
    expect(inForceRound).toBe(0);
  });

  it('refuses more liars than the members can bear', async () => {
    const learn = new Running(['learn', 'none.csv', '--liars', '2'], temporaryDirectory());
    expect([await learn.code(), learn.output]).toEqual([2, expect.stringContaining('error USAGE_LIARS: ')]);
  });
});
