/**
 * Everything that programs can rely on without a running node, one item on each line: exports, commands, flags, metrics and the API's
 * schema. A release stores this list (`node scripts/public-interface.ts`), and test/compatibility checks that no line goes missing.
 */
import { globSync, readFileSync } from 'node:fs';
import type { DescEnum, DescMessage } from '@bufbuild/protobuf';
import { Command } from 'commander';
import type { Node, ParamPattern } from 'oxc-parser';
import { file_pq_v1_pq as schema } from '../src/api/gen/pq/v1/pq_pb.ts';
import { METRICS, PREFIX } from '../src/node/metrics/definitions.ts';
import { basesOf, type Declared, docBefore, entries, importOf, textOf } from './reference.ts';

const ROOT = new URL('..', import.meta.url);

/** The command line with all commands. */
export async function wholeProgram(): Promise<Command> {
  const pq = new Command('pq');
  for (const file of globSync('src/cli/commands/**/*.ts', { cwd: ROOT })) {
    const module: Record<string, unknown> = await import(/* @vite-ignore */ new URL(file, ROOT).href);
    for (const [name, add] of Object.entries(module))
      if (/^add\w*Command$/.test(name)) (add as (pq: Command) => void)(pq);
  }
  return pq;
}

export async function publicInterface(): Promise<string[]> {
  const manifest = JSON.parse(readFileSync(new URL('package.json', ROOT), 'utf8')) as { exports: object };
  const lines = [
    ...Object.keys(manifest.exports).map((path) => `entry ${path}`),
    ...exportLines(),
    ...(await wholeProgram()).commands.flatMap((command) => commandLines(command, 'pq')),
    ...schemaLines(),
    ...metricLines(),
  ];
  return [...new Set(lines)].sort();
}

function exportLines(): string[] {
  return entries.flatMap(({ entry, names }) =>
    names.flatMap((item) => {
      const name = `${item.isValue ? 'export' : 'type'} ${importOf(entry)} ${item.name}`;
      return [...callLines(name, item.node), ...memberLines(item, item.isValue).map((line) => `${name}.${line}`)];
    }),
  );
}

/** Inherited members count too, so a member may move to a base type. */
function memberLines(type: Declared, isValue: boolean): string[] {
  const { source, node } = type;
  if (node.type !== 'ClassDeclaration' && node.type !== 'TSInterfaceDeclaration') return [];
  const own = node.body.body.flatMap((member) => {
    if (!('key' in member) || ('accessibility' in member && member.accessibility)) return [];
    const name = textOf(source, member.key);
    const isHidden = name.startsWith('#') || docBefore(source, member.start).includes('@internal');
    if (isHidden || (name === 'constructor' && !isValue)) return [];
    if (member.type === 'MethodDefinition') return member.kind === 'get' ? [name] : callLines(name, member.value);
    return [
      ...callLines(name, member),
      ...('optional' in member && member.optional ? [`${name} may be left out`] : []),
    ];
  });
  const inherited = basesOf(type).flatMap((base) =>
    memberLines(base.type, isValue).filter((line) => base.has(/^\w*/.exec(line)![0])),
  );
  return [...own, ...inherited];
}

/** One line for each number of arguments that a function takes. A new optional argument adds a line, and a new required one removes a line. */
function callLines(name: string, node: Node): string[] {
  if (!('params' in node)) return [name];
  const params = node.params as readonly ParamPattern[];
  const isOptional = (param: ParamPattern): boolean =>
    param.type === 'AssignmentPattern' || param.type === 'RestElement' || ('optional' in param && !!param.optional);
  return counts(params.filter((param) => !isOptional(param)).length, params.length).map((n) => `${name}(${n})`);
}

function counts(least: number, most: number): number[] {
  return Array.from({ length: most - least + 1 }, (_, i) => least + i);
}

function commandLines(command: Command, parent: string): string[] {
  const positional = command.registeredArguments;
  return [command.name(), ...command.aliases()].flatMap((word) => {
    const name = `${parent} ${word}`;
    const flags = command.options.flatMap((option) =>
      [option.long, option.short].flatMap((flag) => {
        if (flag === undefined) return [];
        const forms = [
          ...(option.required ? [] : [flag]),
          ...(option.required || option.optional ? [`${flag} VALUE`] : []),
        ];
        return [...forms, ...(option.mandatory ? [] : [`${flag} may be left out`])];
      }),
    );
    return [
      ...counts(positional.filter(({ required }) => required).length, positional.length).map(
        (n) => `command ${name} (${n})`,
      ),
      ...flags.map((flag) => `flag ${name} ${flag}`),
      ...command.commands.flatMap((child) => commandLines(child, name)),
    ];
  });
}

function schemaLines(): string[] {
  const enumLines = ({ typeName, values }: DescEnum): string[] =>
    values.map(({ name, number }) => `value ${typeName}.${name} = ${number}`);
  const messageLines = (message: DescMessage): string[] => [
    ...message.fields.map(({ name, number, fieldKind, proto }) => {
      const type = proto.typeName === '' ? `scalar ${proto.type}` : proto.typeName;
      return `field ${message.typeName}.${name} = ${number}: ${fieldKind === 'list' ? 'repeated ' : ''}${type}`;
    }),
    ...message.nestedMessages.flatMap(messageLines),
    ...message.nestedEnums.flatMap(enumLines),
  ];
  const calls = schema.services.flatMap(({ typeName, methods }) =>
    methods.map(
      ({ name, input, output, methodKind }) => `call ${typeName}/${name}(${input.name}): ${output.name}, ${methodKind}`,
    ),
  );
  return [...calls, ...schema.messages.flatMap(messageLines), ...schema.enums.flatMap(enumLines)];
}

function metricLines(): string[] {
  return Object.entries(METRICS).flatMap(([name, { type, labels }]) => [
    `metric ${PREFIX}${name}: ${type}`,
    ...labels.map((label) => `label ${PREFIX}${name} ${label}`),
  ]);
}

if (import.meta.main) console.log((await publicInterface()).join('\n'));
