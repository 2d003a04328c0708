import { createHash } from 'node:crypto';
import { firstTerms } from '../../src/app/terms.ts';
import { toHex } from '../../src/common/bytes.ts';
import type { Execution } from '../../src/consensus/io.ts';
import type { NodeApplication } from '../../src/node/drive/application.ts';
import { protocolData } from '../../src/node/drive/described.ts';
import type { ExecutionAnswer } from '../../src/node/drive/driver.ts';
import type { IdentifiedProposal } from '../../src/protocol/types.ts';
import { PROTOCOL_DATA } from '../../src/records/proposals.ts';
import { noKeys } from '../support/proposal-lists.ts';

const NO_TERMS = firstTerms({ application: { name: 'kv', state: {} } });

/** Chains the bodies that it executes into its state root. Nothing conflicts, and nothing fails. */
export class EchoApplication implements NodeApplication {
  #root: Uint8Array = new Uint8Array(32);
  readonly executed: string[] = [];
  readonly keysOf = noKeys;

  readonly checksAtOnce = true;
  readonly areOpaque = () => false;

  check() {
    return null;
  }
  describe({ proposal }: IdentifiedProposal) {
    return protocolData(PROTOCOL_DATA.OTHER, { body: toHex(proposal.body) });
  }
  summary({ id }: IdentifiedProposal) {
    return `echo ${toHex(id).slice(0, 8)}`;
  }
  paymentSources() {
    return {};
  }
  terms() {
    return NO_TERMS;
  }

  modelRoots() {
    return [];
  }

  sharedModels() {
    return [];
  }
  snapshot() {
    return { pieces: [this.#root, ...this.executed.map((hex) => Buffer.from(hex, 'hex'))], close: () => undefined };
  }
  restore(pieces: Iterable<Uint8Array>) {
    const [root, ...bodies] = pieces;
    this.#root = Uint8Array.from(root!);
    this.executed.push(...bodies.map(toHex));
  }
  execute({ decisions, proposals }: Execution): ExecutionAnswer {
    for (const [i, { proposal }] of [...proposals].entries()) {
      if (decisions.decisionOf(i) !== 'APPROVED') continue;
      const { body } = proposal;
      this.#root = new Uint8Array(createHash('sha3-256').update(this.#root).update(body).digest());
      this.executed.push(toHex(body));
    }
    return { stateRoot: this.#root, receipts: new Uint32Array(decisions.length) };
  }
}
