import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { temporaryDirectory } from './temporary.ts';

test('a program that Node.js reads from standard input can write to LMDB', () => {
  const input = `
    import { LmdbMap } from '${new URL('../../src/store/lmdb-map.ts', import.meta.url)}';
    const map = await LmdbMap.open(${JSON.stringify(temporaryDirectory())});
    await map.write([{ key: Buffer.of(250), value: Buffer.of(7) }]);
    console.log(String(map.get(Buffer.of(250))[0]));
    await map.close();`;
  const { stdout, stderr } = spawnSync(process.execPath, ['--input-type=module'], { input, encoding: 'utf8' });
  expect({ stdout, stderr }).toEqual({ stdout: '7\n', stderr: '' });
});
