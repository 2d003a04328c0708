/** Describes the JSON calls of the schema as an OpenAPI document. Streams are left out, because they are not plain JSON. */
import { readFileSync } from 'node:fs';
import { type DescField, type DescMessage, type DescMethod, ScalarType } from '@bufbuild/protobuf';
import { parseJson } from '../common/json.ts';
import { RULES } from '../node/access/rules.ts';
import { Decisions } from './gen/pq/v1/pq_pb.ts';

type Schema = Readonly<Record<string, unknown>>;

/** The package's folder, from `src/` as from `build/`. */
const SCOPES_TEXT =
  'A token may have a scope and kinds. Every call then treats other records as unknown, and proposing another kind is CLIENT_DENIED.';
const PACKAGE = new URL('../../', import.meta.url);

const WELL_KNOWN: Readonly<Record<string, Schema>> = {
  'google.protobuf.Duration': { type: 'string', pattern: '^-?[0-9]+(\\.[0-9]+)?s$', example: '10s' },
  'google.protobuf.Timestamp': { type: 'string', format: 'date-time' },
  'google.protobuf.Struct': { type: 'object', additionalProperties: true },
  'google.protobuf.Value': {},
};

const ERROR: Schema = {
  type: 'object',
  additionalProperties: true,
  properties: {
    code: { type: 'string', description: 'The gRPC status, such as invalid_argument.' },
    message: { type: 'string', description: 'Begins with the code of the header pq-code, and says what to do.' },
  },
};

let document: string | undefined;

export function openApiJson(): string {
  document ??= `${JSON.stringify(describe(), null, 2)}\n`;
  return document;
}

function describe(): Schema {
  const read = (path: string): string => readFileSync(new URL(path, PACKAGE), 'utf8');
  const comments = commentsOf(read('proto/pq/v1/pq.proto'));
  const methods = Decisions.methods.filter(({ methodKind }) => methodKind === 'unary');
  const schemas: Record<string, Schema> = { Error: ERROR };
  const answers = withParts(methods.map(({ output }) => output));
  for (const message of withParts(methods.flatMap(({ input, output }) => [input, output]))) {
    const properties = message.fields.map((field) => [
      field.jsonName,
      { ...schemaOf(field), description: comments.get(`${message.name}.${field.name}`) },
    ]);
    // Later releases add fields to answers. Some generated clients refuse them unless the schema allows it.
    const open = answers.has(message) && { additionalProperties: true };
    schemas[nameOf(message)] = { type: 'object', properties: Object.fromEntries(properties), ...open };
  }
  const pathOf = (method: DescMethod) => [
    `/${Decisions.typeName}/${method.name}`,
    { post: operationOf(method, comments.get(`${Decisions.name}.${method.name}`)) },
  ];
  return {
    openapi: '3.0.3',
    info: {
      title: 'photon-quasar',
      version: (parseJson(read('package.json')) as { readonly version: string }).version,
      description: SCOPES_TEXT,
    },
    paths: Object.fromEntries(methods.map(pathOf)),
    components: { schemas, securitySchemes: { token: { type: 'http', scheme: 'bearer' } } },
    security: [{ token: [] }, {}],
  };
}

/** These messages, and all messages of the schema that they contain. */
function withParts(outermost: readonly DescMessage[]): Set<DescMessage> {
  const messages = new Set(outermost);
  // The loop also visits the messages that it adds.
  for (const { fields } of messages) {
    for (const { message } of fields)
      if (message !== undefined && !(message.typeName in WELL_KNOWN)) messages.add(message);
  }
  return messages;
}

function operationOf({ name, input, output }: DescMethod, comment = ''): Schema {
  const json = (schema: Schema): Schema => ({ 'application/json': { schema } });
  const rule = RULES.get(name) ?? [];
  return {
    operationId: name,
    description:
      rule === 'anybody'
        ? comment
        : `${comment} Needs ${rule === 'operator' ? "the operator's token" : `the role ${rule.join(' or ')}`}.`,
    requestBody: { required: true, content: json(referenceTo(nameOf(input))) },
    responses: {
      200: { description: 'Empty and zero fields are left out.', content: json(referenceTo(nameOf(output))) },
      default: { description: 'An error.', content: json(referenceTo('Error')) },
    },
  };
}

function schemaOf(field: DescField): Schema {
  const one = schemaOfValue(field);
  if (field.fieldKind === 'list') return { type: 'array', items: one };
  if (field.fieldKind === 'map') return { type: 'object', additionalProperties: one };
  // OpenAPI 3.0 ignores a description beside a reference.
  return '$ref' in one ? { allOf: [one] } : one;
}

function schemaOfValue(field: DescField): Schema {
  if (field.message !== undefined) return WELL_KNOWN[field.message.typeName] ?? referenceTo(nameOf(field.message));
  if (field.enum !== undefined) return { type: 'string', enum: field.enum.values.map(({ name }) => name) };
  const scalar = ScalarType[field.scalar!].toLowerCase();
  if (scalar === 'string') return { type: 'string' };
  if (scalar === 'bytes') return { type: 'string', format: 'byte' };
  if (scalar === 'bool') return { type: 'boolean' };
  if (scalar === 'double' || scalar === 'float') return { type: 'number', format: scalar };
  return scalar.endsWith('64') ? { type: 'string', format: scalar } : { type: 'integer' };
}

function nameOf({ typeName }: DescMessage): string {
  return typeName.split('.').slice(2).join('');
}

function referenceTo(name: string): Schema {
  return { $ref: `#/components/schemas/${name}` };
}

/** The comments above methods and fields, by `Parent.name`. Generated descriptors have no comments. */
function commentsOf(proto: string): Map<string, string> {
  const comments = new Map<string, string>();
  const parents: string[] = [];
  let lines: string[] = [];
  for (const line of proto.split('\n').map((text) => text.trim())) {
    if (line.startsWith('//')) {
      lines.push(line.slice(2).trim());
      continue;
    }
    const name = /^(?:rpc|message|service|enum) (\w+)/.exec(line)?.[1] ?? /(\w+) = \d/.exec(line)?.[1];
    if (name !== undefined && lines.length > 0) comments.set(`${parents.at(-1)}.${name}`, lines.join(' '));
    lines = [];
    if (line.endsWith('{')) parents.push(name ?? parents.at(-1)!);
    if (line === '}') parents.pop();
  }
  return comments;
}
