/** The help of `pq`. `--help` fits a screen, and `pq help` has the rest. This folder imports no command. */
import { fileURLToPath } from 'node:url';
import { type Command, Help, type Option } from 'commander';
import { UsageError } from '../../common/errors.ts';
import { SETTINGS_HELP } from '../operator/settings-help.ts';
import { asCalled } from '../ui/program-name.ts';
import { TOPICS, type Topic } from './topics.ts';

const MANUAL = fileURLToPath(new URL('../../../docs', import.meta.url));
const WIDTH = 80;
export const EXIT_CODES = 'Exit codes: 0 success; 1 a negative result or a passing fault; 2 wrong usage.';

/** The words after `pq` that name a command. */
export function pathOf(command: Command): string {
  return command.parent === null ? '' : `${pathOf(command.parent)} ${command.name()}`.trimStart();
}

function topicOf(command: Command): Topic {
  return TOPICS[pathOf(command)] ?? {};
}

/** A whole command line. */
export function exampleOf(command: Command): string {
  const path = pathOf(command) || 'testnet';
  const [name, { example }] = Object.entries(TOPICS).find(
    ([each, topic]) => `${each} `.startsWith(`${path} `) && topic.example !== undefined,
  )!;
  return `pq ${name} ${example}`.trimEnd();
}

function isSetting({ helpGroupHeading = '' }: Option): boolean {
  return helpGroupHeading in SETTINGS_HELP;
}

/** Explains every option and command. */
export class FullHelp extends Help {
  override subcommandTerm(command: Command): string {
    return command.name();
  }

  override subcommandDescription(command: Command): string {
    return topicOf(command).summary ?? command.description();
  }

  /** Options that may be repeated begin with an empty list. Commander would print it as a default. */
  override optionDescription(option: Option): string {
    const isEmptyList = Array.isArray(option.defaultValue) && option.defaultValue.length === 0;
    return isEmptyList
      ? option.description
      : `${option.mandatory ? 'required: ' : ''}${super.optionDescription(option)}`;
  }

  /** The required options come first. Only `pq start` explains the settings. */
  override visibleOptions(command: Command): Option[] {
    return command.options
      .filter((option) => !option.hidden && (!isSetting(option) || command.name() === 'start'))
      .sort((a, b) => Number(b.mandatory) - Number(a.mandatory));
  }

  override formatHelp(command: Command): string {
    const width = this.helpWidth ?? WIDTH;
    const termWidth = this.padWidth(command, this);
    const item = (term: string, description: string): string => this.formatItem(term, termWidth, description, this);
    const section = (heading: string, lines: string[]): string[] =>
      lines.length === 0 ? [] : [[heading, ...lines].join('\n')];
    const names = this.visibleArguments(command).map((each) =>
      item(this.argumentTerm(each), this.argumentDescription(each)),
    );
    const options = Map.groupBy(this.visibleOptions(command), (option) => this.headingOf(option));
    const commands = Map.groupBy(this.visibleCommands(command), (each) => each.helpGroup() || 'Commands:');
    const parts = [
      `Usage: ${this.commandUsage(command)}`,
      this.boxWrap(command.description() || this.subcommandDescription(command), width),
      `Example:\n  ${asCalled(exampleOf(command))}`,
      ...section('Arguments:', names),
      ...[...options].flatMap(([heading, group]) =>
        section(
          heading,
          group.map((option) => item(this.optionTerm(option), this.optionDescription(option))),
        ),
      ),
      ...[...commands].flatMap(([heading, group]) =>
        section(
          heading,
          this.commandRows(group).map((row) => item(...row)),
        ),
      ),
    ];
    const notes = this.notesOn(command).map((note) => this.boxWrap(asCalled(note), width));
    if (command.parent === null || parts.some((part) => part.includes('docs/'))) notes.push(`The manual: ${MANUAL}`);
    return `${[...parts, notes.join('\n')].join('\n\n').trimEnd()}\n`;
  }

  protected headingOf(option: Option): string {
    return option.helpGroupHeading ?? 'Options:';
  }

  protected commandRows(commands: readonly Command[]): [term: string, description: string][] {
    return commands.map((command) => [command.name(), this.subcommandDescription(command)]);
  }

  protected notesOn(command: Command): string[] {
    if (command.parent === null) return [EXIT_CODES];
    const hasSettings = command.name() !== 'start' && command.options.some(isSetting);
    return hasSettings ? ['It also takes the settings of a validator: see pq help start.'] : [];
  }
}

/** Explains the usual options and commands, and only names the others. */
export class ShortHelp extends FullHelp {
  override visibleOptions(command: Command): Option[] {
    const { usual, example = '' } = topicOf(command);
    const shown = new Set([...(usual ?? []), ...example.split(' ')]);
    const all = command.parent === null ? [] : super.visibleOptions(command);
    return all.filter(({ mandatory, long }) => usual === undefined || mandatory || shown.has(long!));
  }

  protected override headingOf(): string {
    return 'Options:';
  }

  protected override commandRows(commands: readonly Command[]): [term: string, description: string][] {
    const rare = commands.filter((command) => topicOf(command).isRare);
    const rows = super.commandRows(commands.filter((command) => !rare.includes(command)));
    return rare.length === 0 ? rows : [...rows, ['', `also: ${rare.map((command) => command.name()).join(', ')}`]];
  }

  protected override notesOn(command: Command): string[] {
    if (command.parent === null) return [];
    const shown = this.visibleOptions(command);
    const rest = super.visibleOptions(command).filter((option) => !shown.includes(option));
    const named = rest.some(isSetting) ? 'all settings' : rest.map(({ long }) => long).join(', ');
    return [
      ...(rest.length === 0 ? [] : [`pq help ${pathOf(command)} also explains ${named}.`]),
      ...super.notesOn(command),
    ];
  }
}

/** `program` must have all commands. */
export function addHelpCommand(program: Command): void {
  program
    .helpCommand(false)
    .command('help')
    .argument('[command...]')
    .action((words: string[]) => {
      let command = program;
      for (const word of words) {
        const next = command.commands.find((each) => each.name() === word);
        if (next === undefined)
          throw new UsageError('USAGE_COMMAND', `There is no command ${JSON.stringify(word)}: pq help lists them.`);
        command = next;
      }
      command.createHelp = () => new FullHelp();
      command.outputHelp();
    });
}
