/** Takes a proposed change from a node, and proposes it again after an operator's approval. */
import type { Amendment } from '../../app/amendment.ts';
import type { Client } from '../../client/client.ts';
import { fromHex } from '../../common/bytes.ts';
import { UsageError } from '../../common/errors.ts';
import { harmless } from '../../common/format.ts';
import { amendmentFrom, changeIdOf } from '../../member/changes/proposed-change.ts';
import { partIn } from '../../protocol/committee/amendment-parts.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import { switchIn } from '../../protocol/committee/switch-gate.ts';
import { readUpgrade, type Upgrade } from '../../protocol/committee/upgrade.ts';
import { decodeUpgrade } from '../../protocol/committee/upgrade-codec.ts';
import { approvalsText } from '../ui/proposed-changes.ts';
import { Terminal } from '../ui/terminal.ts';
import { print } from './committee-node.ts';
import { type Planned, type ProposeOptions, printNext, printVerdict, send } from './committee-propose.ts';

/** `amendment` is absent for a change of the committee. */
export interface FoundChange {
  readonly upgrade: Upgrade;
  readonly amendment?: Amendment;
  readonly hasPassed: boolean;
}

/** The change with this id. The node need not be trusted, because the id is a hash of the change. Throws `USAGE_APPROVAL`. */
export async function changeAt(client: Client, id: string): Promise<FoundChange> {
  if ((await client.status()).proposedChanges === undefined)
    refuse(
      "This node shows no proposed changes to this command. Run it with --home at a validator of release 0.14.0 or later, or give the proposer's options and files in place of the id.",
    );
  const { bodies, hasPassed } = await client.change(id);
  const upgrades = bodies.map((body) => decodeUpgrade(fromHex(body)));
  const [first] = upgrades;
  if (first === undefined || upgrades.some((upgrade) => changeIdOf(upgrade) !== id))
    refuse(
      `No change with the id ${id} waits at this node. pq committee show lists those that do. If another change has ended the epoch, somebody must propose this one again.`,
    );
  if (partIn(first) === undefined) return { upgrade: switchIn(first) ?? first, hasPassed };
  const amendment = amendmentFrom(bodies);
  if (amendment === undefined)
    refuse(
      "This node has only some parts of this amendment. Give the proposer's options and files in place of the id, with --propose.",
    );
  return { upgrade: first, amendment, hasPassed };
}

/** Throws `USAGE_APPROVAL` if the proposals that were made from a change would be another change. */
export function requireId({ fields }: Planned, id: string): void {
  if (changeIdOf(readUpgrade(fields)) !== id)
    refuse(
      'This change is of another epoch, or not in the form that pq gives it. Ask its proposer to propose it again.',
    );
}

/** Proposes a change, and prints what has become of it. `approval`: the fields of the approval, for `--json`. */
export async function proposeApproved(
  client: Client,
  committee: Committee,
  change: Planned,
  { options, approval }: { readonly options: ProposeOptions; readonly approval: object },
): Promise<void> {
  const { report, index, decision } = await send(client, committee, change, { node: options });
  const status = await client.status();
  const waiting = status.proposedChanges?.find(({ id }) => id === report.change);
  const isApproved = decision.decision === 'APPROVED';
  // Two operators may approve at the same moment, and only one of their proposals is carried out.
  const hasPassed =
    isApproved || (status.proposedChanges !== undefined && (await client.change(report.change)).hasPassed);
  if (options.json === true)
    return print({ ...approval, ...report, passed: hasPassed, approvedBy: waiting?.approvedBy });
  const terminal = new Terminal(process.stdout, process.env);
  if (isApproved) {
    printVerdict(terminal, decision);
    return printNext(terminal, committee, change.next, { index, node: options });
  }
  if (hasPassed) return terminal.line("The change has passed, with another member's proposal.");
  if (status.epoch !== committee.epoch)
    refuse('Another change has ended the epoch, so this one must be proposed anew.');
  terminal.line(
    harmless(
      `The change waits${waiting ? `, ${approvalsText(waiting, status)}` : ''}. Each other operator who agrees runs:`,
    ),
  );
  terminal.command(`pq committee approve --home HOME ${report.change}`);
}

function refuse(message: string): never {
  throw new UsageError('USAGE_APPROVAL', message);
}
