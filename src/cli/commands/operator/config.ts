import type { Command } from 'commander';
import { harmless } from '../../../common/format.ts';
import { homePaths } from '../../../disk/home-layout.ts';
import { notedRetention } from '../../../home/noted-retention.ts';
import { givenSettings } from '../../../validator/given-settings.ts';
import { parseSettings, type SettingName } from '../../../validator/settings.ts';
import { addSettings } from '../../operator/settings.ts';
import { table } from '../../ui/table.ts';
import { Terminal } from '../../ui/terminal.ts';

const shown = (value: unknown): string => (typeof value === 'string' ? value : JSON.stringify(value));

export function addConfigCommand(program: Command): void {
  addSettings(program.command('config'))
    .description('print the settings of a home, and where each comes from')
    .requiredOption('--home <folder>', 'home that pq init made')
    .option('--json', 'print JSON')
    .action((options: { readonly home: string; readonly json?: boolean } & Readonly<Record<string, unknown>>) => {
      const given = givenSettings(options.home, options, process.env);
      for (const [name, value] of Object.entries(notedRetention(options.home, parseSettings(given))))
        given.push({ name: name as SettingName, values: [value], source: homePaths(options.home).retention });
      const terminal = new Terminal(process.stdout, process.env);
      if (options.json === true) return terminal.line(JSON.stringify(given, null, 2));
      if (given.length === 0)
        return terminal.line(`Nothing is set in ${homePaths(options.home).config}: all settings have their defaults.`);
      const rows = given.map(({ name, values, source }) => [name, harmless(values.map(shown).join(', ')), source]);
      for (const line of table(['setting', 'value', 'from'], rows)) terminal.line(line);
    });
}
