/** `pq explain`: the reasons for one validator's vote on a decided record. */
import type { Command } from 'commander';
import { EXPLANATION_MS } from '../../agent/reasons/explanation.ts';
import { toHex } from '../../bytes.ts';
import { addTargetOptions, findTarget, type TargetOptions } from '../propose/target.ts';
import { type JsonReasons, showReasons } from '../ui/reasons.ts';
import { Terminal } from '../ui/terminal.ts';
import { proposalId } from './decision.ts';

interface ExplainOptions extends TargetOptions {
  readonly json?: boolean;
}

export function addExplainCommand(program: Command): void {
  addTargetOptions(program.command('explain'), 'review')
    .description("show a validator's scores, thresholds, modules and strongest fields for a decided record")
    .argument('<id>', 'id of the proposal, 64 hex digits', proposalId)
    .option('--json', 'print one JSON object')
    .action(async (id: Uint8Array, { json, ...options }: ExplainOptions) => {
      const { nodes } = await findTarget(options);
      const reasons = await nodes[0]!.call<JsonReasons>('Explain', { id: toHex(id) }, EXPLANATION_MS);
      if (json === true) process.stdout.write(`${JSON.stringify(reasons, null, 2)}\n`);
      else showReasons(new Terminal(process.stdout, process.env), reasons);
    });
}
