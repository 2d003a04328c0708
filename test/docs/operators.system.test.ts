import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SOON } from '../cli/members.ts';
import { readGuide } from './guides.ts';
import { follow } from './runner.ts';
import { stopping } from './transcript.ts';

test("one network runs through the commands of the operators' guides", { timeout: 600_000 }, async () => {
  const { clone, outputs, read, terminalOf } = await follow('operate.md', 'backup.md');
  const enter = async (name, command) => (await terminalOf(name))(command);
  // replacement.system.test.ts runs the section about shared models.
  const [members] = readGuide('members.md').split('## Replace a shared model');
  await read(members);

  const [, key] = /key (\w+)/.exec([...outputs].find(([command]) => command.endsWith('dave --propose'))[1]);
  expect((await enter('erin', 'pq keys show --home erin')).output).toContain(key);
  const everywhere = async (pattern) => {
    for (const name of ['alice', 'bob', 'carol', 'erin'])
      await expect.poll(async () => (await enter(name, `pq status --home ${name}`)).output, SOON).toMatch(pattern);
  };
  await everywhere(/consensus rules 2.*kept for 120d.*4 of 4 validators connected/s);

  // The page says that these changes are made in the same way.
  const switching = members.match(/^```console.*?^```$/gms).find((block) => block.includes('--consensus 2'));
  await read(switching.replaceAll(/(?<=consensus |rules )2/g, '3'));
  await everywhere(/consensus rules 3.*4 of 4 validators connected/s);
  await read(switching.replaceAll('--consensus 2', '--parameter openMs=20s').replace(/^Consensus rules.*\n/m, ''));

  // The logs of monitor.md
  expect((await enter('alice', 'pq audit --home alice')).output).toContain('shop');
  await enter('alice', stopping('alice'));
  expect(readFileSync(join(clone, 'alice.log'), 'utf8')).toContain('"code":"STOPPED"');

  const [giveUp] = /^pq store give-up.*/m.exec(readGuide('history.md'));
  expect(await enter('alice', giveUp)).toMatchObject({ code: 0 });
});

test('every command of upgrade.md prints what the page shows', async () => {
  await follow('operate.md', 'upgrade.md');
});
