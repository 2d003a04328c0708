/** `pq clients`: the programs and people that may call a validator. */

import type { Command } from 'commander';
import { UsageError } from '../../../common/errors.ts';
import { shellWord } from '../../../common/format.ts';
import { refuseRetired } from '../../../home/hand-over/previous-home.ts';
import {
  addClient,
  type ClientScope,
  changeClient,
  readClients,
  removeClient,
} from '../../../node/access/clients-file.ts';
import { ROLES, type Role } from '../../../node/access/rules.ts';
import { SCOPES, type Scope } from '../../../node/access/scope.ts';
import { kindNamed } from '../../kind-options.ts';
import { addProfileOptions, type ProfileOptions, tokenWriter } from '../../operator/client-profile.ts';
import { defineAssign } from '../../operator/clients-assign.ts';
import { requireHome } from '../../operator/require-home.ts';
import { Terminal } from '../../ui/terminal.ts';
import { auditCommand } from './audit.ts';

interface ClientsOptions extends ClientScope, ProfileOptions {
  readonly role?: readonly Role[];
  readonly json?: boolean;
  readonly newToken?: boolean;
  readonly keepOld?: boolean;
  readonly endOld?: boolean;
}

const USUAL_ROLES: readonly Role[] = ['propose', 'read'];

/** Any member may have windows, now or later, so every scope gets this warning. */
const WINDOWS_WARNING =
  'Warning: a scope cannot hide windows. If models or rules read one, this client can work out its value from the verdicts and the confidence of its own records. To prevent this, give it a kind that nobody else uses.';

export function addClientsCommand(program: Command): void {
  const clients = program.command('clients').description('manage the programs and people that may call a validator');
  const ofHome = (name: string): Command =>
    clients
      .command(name)
      .requiredOption('--home <folder>', 'home of the validator')
      .hook('preAction', (command) => {
        const { home } = command.opts<ClientsOptions>();
        requireHome(home);
        if (name !== 'list') refuseRetired(home);
      });
  const withScope = (name: string): Command =>
    ofHome(name)
      .option(
        '--scope <scope>',
        'the records that it sees: own, member (of all clients here), or all. A new client has own if it may propose, and otherwise all',
        scopeOf,
      )
      .option(
        '--kinds <kinds>',
        'the kinds that it proposes and sees, such as loan,lease, or * for every kind. A new client has *',
        kindsOf,
      );
  addProfileOptions(withScope('add'))
    .description('write the profile of a new client, or print its token once')
    .argument('<name>', 'name of the client')
    .option('--role <roles>', `one or more of ${ROLES.join(',')}; default: ${USUAL_ROLES.join(',')}`, rolesOf)
    .action(add);
  addProfileOptions(withScope('change'))
    .description('change the rights or the token of a client. It keeps its records')
    .argument('<name>', 'name of the client')
    .option('--role <roles>', `one or more of ${ROLES.join(',')}`, rolesOf)
    .option('--new-token', 'print a new token, and refuse the old ones')
    .option('--keep-old', 'with --new-token: the old tokens stay valid until --end-old')
    .option('--end-old', 'refuse all tokens but the newest')
    .action(change);
  defineAssign(ofHome('assign'));
  ofHome('list').description('print the clients and their rights').option('--json', 'print JSON').action(list);
  ofHome('remove')
    .description('refuse the token of a client, and end its streams')
    .argument('<name>', 'name of the client')
    .action(async (name: string, { home }: ClientsOptions) => {
      removeClient(home, name);
      await auditClient(home, 'removed', name);
      new Terminal(process.stdout, process.env).line(`The token of ${name} is no longer valid.`);
    });
}

/** Only the token goes to standard output, so that it can be written into a file. */
async function add(name: string, options: ClientsOptions): Promise<void> {
  const { home, role = USUAL_ROLES, scope, kinds } = options;
  requireUsable({ roles: role, scope, kinds });
  const handOut = await tokenWriter(options);
  const usual = role.includes('propose') ? 'own' : 'all';
  const terminal = new Terminal(process.stderr, process.env);
  const token = addClient(home, name, role, { scope: scope ?? usual, kinds });
  await auditClient(home, 'added', name);
  terminal.line(`Added ${name}. ${handOut(token)}`);
  if (scope === undefined && usual === 'own')
    terminal.advice(
      `It sees only its own records. To change that, use pq clients change ${name} --scope all --home ${shellWord(home)}.`,
    );
  if ((scope ?? 'all') !== 'all') terminal.line(WINDOWS_WARNING);
}

async function change(name: string, options: ClientsOptions): Promise<void> {
  const { home, role: roles, scope, kinds, newToken, keepOld, endOld } = options;
  if (keepOld && (!newToken || endOld))
    throw new UsageError('USAGE_CLIENT', 'Give --keep-old with --new-token, and --end-old in a later command.');
  if ((roles ?? scope ?? kinds ?? newToken ?? endOld) === undefined)
    throw new UsageError(
      'USAGE_CLIENT',
      'Say what to change: give --role, --scope, --kinds, --new-token or --end-old.',
    );
  if (options.out !== undefined && !newToken)
    throw new UsageError('USAGE_CLIENT', 'The home keeps no token that a profile could have: add --new-token.');
  const handOut = await tokenWriter(options);
  const before = readClients(home).find((each) => each.name === name);
  requireUsable({
    roles: roles ?? before?.roles ?? [],
    scope: scope ?? before?.scope,
    kinds: kinds ?? before?.kinds,
  });
  const keepsOldTokens = endOld ? false : keepOld;
  const token = changeClient(home, name, { roles, scope, kinds, hasNewToken: newToken, keepsOldTokens });
  const handed = token === undefined ? '' : handOut(token);
  await auditClient(home, 'changed', name, { newToken, keepOld, endOld });
  const isNarrowed = before?.scope === 'all' && (scope ?? 'all') !== 'all';
  const warning =
    ' It no longer sees records that it sent before release 0.2.0, because their owner is unknown. If some are still open, give it --scope all until they end.';
  const terminal = new Terminal(process.stderr, process.env);
  terminal.line(`Changed ${name}.${options.out === undefined ? '' : ` ${handed}`}${isNarrowed ? warning : ''}`);
  if (keepOld) terminal.advice(oldTokensNote(name));
  if ((scope ?? 'all') !== 'all') terminal.line(WINDOWS_WARNING);
}

/** Throws `USAGE_CLIENT` for rights that cannot work. */
function requireUsable(rights: ClientScope & { readonly roles: readonly Role[] }): void {
  const { roles, scope = 'all', kinds = 'all' } = rights;
  const isLimited = scope !== 'all' || kinds !== 'all';
  const refuse = (message: string): never => {
    throw new UsageError('USAGE_CLIENT', message);
  };
  if (isLimited && roles.length > 0 && roles.every((role) => role === 'metrics'))
    refuse('Metrics are about all records, so the role metrics works only without --scope and --kinds.');
  if (kinds !== 'all' && kinds.some((kind) => kind.startsWith('pq.')))
    refuse('Kinds that begin with pq. belong to the validators: leave them out.');
}

/** The entry has the rights after the change. */
function auditClient(home: string, action: string, name: string, tokenChange?: object): Promise<void> {
  const client = readClients(home).find((each) => each.name === name);
  const rights = client && { roles: client.roles, scope: client.scope, kinds: client.kinds ?? '*' };
  return auditCommand(home, { subject: 'clients', action, details: { name, ...rights, ...tokenChange } });
}

function list({ home, json }: ClientsOptions): void {
  const clients = readClients(home).map(({ name, roles, scope, kinds, oldTokens }) => ({
    name,
    roles,
    scope,
    kinds,
    oldTokens: oldTokens?.length,
  }));
  const terminal = new Terminal(process.stdout, process.env);
  if (json === true) return terminal.line(JSON.stringify(clients, null, 2));
  if (clients.length === 0) return terminal.advice('There are no named clients: pq clients add makes one.');
  const rows = clients.map(({ name, roles, scope, kinds }) => [name, roles.join(','), scope, kinds?.join(',') ?? '*']);
  terminal.table(['client', 'roles', 'scope', 'kinds'], rows);
  for (const { name, oldTokens } of clients) if (oldTokens) terminal.advice(oldTokensNote(name));
}

function oldTokensNote(name: string): string {
  return `An old token of ${name} is still valid. When its programs have the new one, run pq clients change with --end-old.`;
}

function rolesOf(text: string, before: readonly Role[] = []): Role[] {
  const roles = text.split(',').map((name) => {
    const role = ROLES.find((known) => known === name.trim().toLowerCase());
    if (role !== undefined) return role;
    throw new UsageError('USAGE_ROLE', `There is no role ${JSON.stringify(name)}: choose from ${ROLES.join(', ')}.`);
  });
  return [...before, ...roles];
}

function scopeOf(text: string): Scope {
  const scope = SCOPES.find((known) => known === text.trim().toLowerCase());
  if (scope !== undefined) return scope;
  throw new UsageError('USAGE_CLIENT', `There is no scope ${JSON.stringify(text)}: choose from ${SCOPES.join(', ')}.`);
}

function kindsOf(text: string, before: ClientScope['kinds'] = []): ClientScope['kinds'] {
  if (text.trim() === '*' || before === 'all') return 'all';
  return [...before, ...text.split(',').map((kind) => kindNamed(kind.trim()))];
}
