/** `pq audit` prints the audit log of a home. Commands that change a home write to it with {@link auditCommand}. */
import { once } from 'node:events';
import { type Command, Option } from 'commander';
import { harmless } from '../../../common/format.ts';
import {
  AUDIT_SUBJECTS,
  type AuditEntry,
  type AuditSubject,
  auditOf,
  type Change,
  processUser,
  readAudit,
} from '../../../node/audit-log.ts';
import { requireHome } from '../../operator/require-home.ts';
import { Terminal } from '../../ui/terminal.ts';

interface AuditOptions {
  readonly home: string;
  readonly subject?: AuditSubject;
  readonly json?: boolean;
}

export function addAuditCommand(program: Command): void {
  program
    .command('audit')
    .description('print who changed what at a validator, and what its vetoes refused, the oldest first')
    .requiredOption('--home <folder>', 'home of the validator, or a backup')
    .addOption(new Option('--subject <subject>', 'print only these changes').choices(AUDIT_SUBJECTS))
    .option('--json', 'print one line of JSON for each entry')
    .action(async ({ home, subject, json }: AuditOptions) => {
      requireHome(home);
      let isEmpty = true;
      for await (const entry of readAudit(home, subject === undefined ? AUDIT_SUBJECTS : [subject], warn)) {
        isEmpty = false;
        const line = json === true ? JSON.stringify(entry) : lineOf(entry);
        if (!process.stdout.write(`${line}\n`)) await once(process.stdout, 'drain');
      }
      if (isEmpty) warn('The audit log has no such entries.');
    });
}

/** Notes a change that this command has made. */
export function auditCommand(home: string, change: Omit<Change, 'via' | 'by'>): Promise<void> {
  return auditOf(home, ({ code, message }) => warn(`${code}: ${message}`))({ ...change, ...processUser() });
}

function warn(text: string): void {
  new Terminal(process.stderr, process.env).line(harmless(text));
}

function lineOf({ time, subject, action, via, by, details }: AuditEntry): string {
  const actor = by !== '' ? `${via} ${wordOf(by)}` : via === 'client' ? 'client without a name' : via;
  const values = Object.entries(details).map(([name, value]) => ` ${name}=${wordOf(String(value))}`);
  return harmless(`${time}  ${subject} ${action} by ${actor}${values.length > 0 ? ':' : ''}${values.join('')}`);
}

/** In quotes unless it is one word, so that a text cannot pose as further values. */
function wordOf(text: string): string {
  return /^[\w.,@*-]+$/.test(text) ? text : JSON.stringify(text);
}
