/** Upgrades of the committee and its parameters. The node handles them, so applications do not know them. */
import { PROTOCOL_DATA } from '../../agent/proposals.ts';
import { toHex } from '../../bytes.ts';
import { sha3_256 } from '../../crypto/bytes.ts';
import { isX25519Key } from '../../crypto/curves.ts';
import { type Identity, publicIdentity } from '../../crypto/identity.ts';
import { kernelCheck, verify } from '../../crypto/verify.ts';
import { isPqError, PqError } from '../../errors.ts';
import type { Kernels } from '../../kernels/kernels.ts';
import type { Committee } from '../../protocol/committee/committee.ts';
import { PARAMETER_NAMES } from '../../protocol/committee/genesis.ts';
import {
  applyUpgrade,
  consentDigest,
  consentsOf,
  PROTOCOL_KINDS,
  readUpgrade,
  UPGRADE_CONTEXT,
  type Upgrade,
} from '../../protocol/committee/upgrade.ts';
import { MAX_NEW_KEYS } from '../../protocol/constants.ts';
import type { IdentifiedProposal, Proposal } from '../../protocol/types.ts';
import type { NodeApplication } from './application.ts';
import { protocolData } from './described.ts';
import type { ExecutionAnswer } from './driver.ts';

export function isUpgrade({ proposal }: Pick<IdentifiedProposal, 'proposal'>): boolean {
  return proposal.kind >= PROTOCOL_KINDS;
}

/** The current committee, by which an upgrade's description names validators. Null where no names are needed. */
type CommitteeNow = () => Pick<Committee, 'epoch' | 'validators'> | null;

/** Wraps `application` so that it never sees upgrades. The protocol carries these out. */
export function withUpgrades(
  kernels: Kernels,
  application: NodeApplication,
  committee: CommitteeNow = () => null,
): NodeApplication {
  const verifies = kernelCheck(kernels, MAX_NEW_KEYS) ?? verify;
  return {
    keysOf: application.keysOf,
    checksAtOnce: application.checksAtOnce,
    keepBodiesMs: application.keepBodiesMs,
    recordKeys: application.recordKeys,
    rules: application.rules,
    check: (proposal, context) =>
      isUpgrade(proposal) ? checkUpgrade(kernels, proposal, verifies) : application.check(proposal, context),
    // An application does not know upgrades, so a payload that contains one is not opaque.
    areOpaque: (payload) => application.areOpaque(payload),
    describe: (proposal) =>
      isUpgrade(proposal)
        ? protocolData(PROTOCOL_DATA.UPGRADE, describeUpgrade(proposal, committee()))
        : application.describe(proposal),
    summary: (proposal) =>
      isUpgrade(proposal) ? describeUpgrade(proposal, committee()).value : application.summary(proposal),
    query: (path, data) => application.query(path, data),
    sharedModels: () => application.sharedModels(),
    paymentSources: (id) => application.paymentSources(id),
    modelRoots: () => application.modelRoots(),
    snapshot: () => application.snapshot(),
    restore: (pieces, expected) => application.restore(pieces, expected),
    execute: (execution) => executeOthers(application, execution),
  };
}

/** An approved upgrade has receipt 0: the protocol carries it out. */
function executeOthers(
  application: NodeApplication,
  execution: Parameters<NodeApplication['execute']>[0],
): ExecutionAnswer {
  if (!execution.proposals.some(isUpgrade)) return application.execute(execution);
  const { decisions, proposals } = execution;
  const own = [...proposals.keys()].filter((i) => !isUpgrade(proposals[i]!));
  const { receipts, ...roots } = application.execute({
    ...execution,
    decisions: decisions.pick(own),
    proposals: own.map((i) => proposals[i]!),
  });
  const all = new Uint32Array(decisions.length);
  for (const [next, i] of own.entries()) all[i] = receipts[next] ?? 0;
  return { ...roots, receipts: all };
}

/**
 * Checks an upgrade without looking at the committee: its form, the consents of the owners of new keys (`UPGRADE_CONSENT`), and the gate
 * keys (`UPGRADE_GATE_KEY`). Returns the problem, or null if there is none. A validator votes against an upgrade with a problem.
 */
export async function checkUpgrade(
  kernels: Kernels,
  { proposal }: Pick<IdentifiedProposal, 'proposal'>,
  verifies: (...check: Parameters<typeof verify>) => boolean | Promise<boolean> = verify,
): Promise<PqError | null> {
  const upgrade = readOr(proposal);
  if (upgrade instanceof PqError) return upgrade;
  for (const { publicKey, digest, signature } of consentsOf(kernels, upgrade)) {
    if (await verifies(publicKey, digest, UPGRADE_CONTEXT, signature)) continue;
    return new PqError(
      'UPGRADE_CONSENT',
      'The owner of a new key has not signed the consent to its place in this epoch: ask for a new consent.',
    );
  }
  for (const { gateKey } of [...upgrade.joins, ...upgrade.rotations]) {
    if (isX25519Key(gateKey)) continue;
    return new PqError('UPGRADE_GATE_KEY', 'A gate key in the upgrade is not a usable X25519 key: make new keys.');
  }
  return null;
}

/** Checks whether an upgrade fits `committee` and its epoch. Returns the reason why it would be refused as malformed, or null. */
export function checkUpgradePlace(committee: Committee, { proposal }: IdentifiedProposal): PqError | null {
  const upgrade = readOr(proposal);
  if (upgrade instanceof PqError) return upgrade;
  try {
    applyUpgrade(committee, upgrade);
    return null;
  } catch (error) {
    if (!isPqError(error)) throw error;
    return error;
  }
}

/** New keys with the consent of their owner, as in JSON: keys and consent are hex. */
export interface SignedKeys {
  readonly name?: string;
  readonly stake?: number;
  readonly publicKey: string;
  readonly ed25519Key: string;
  readonly gateKey: string;
  readonly consent: string;
}

/** Signs the consent of `identity` to a place in the next epoch's committee: a new place with name and stake, or the present place of `author`. */
export async function consentTo(
  kernels: Kernels,
  committee: Pick<Committee, 'chainId' | 'epoch'>,
  identity: Identity,
  place: { readonly name: string; readonly stake: number } | { readonly author: number },
): Promise<SignedKeys> {
  const { publicKey, ed25519Key, gateKey } = publicIdentity(identity);
  const digest = consentDigest(kernels, committee, { ...place, publicKey, ed25519Key, gateKey });
  const consent = await identity.signing.sign(digest, UPGRADE_CONTEXT);
  return {
    ...('name' in place ? place : {}),
    publicKey: toHex(publicKey),
    ed25519Key: toHex(ed25519Key),
    gateKey: toHex(gateKey),
    consent: toHex(consent),
  };
}

function readOr(proposal: Proposal): Upgrade | PqError {
  try {
    return readUpgrade(proposal);
  } catch (error) {
    if (!isPqError(error)) throw error;
    return error;
  }
}

/** The names are in alphabetical order, as in canonical JSON. */
interface UpgradeWords extends Readonly<Record<string, string>> {
  readonly description: string;
  readonly parameter: string;
  readonly value: string;
}

/** The first 16 bytes of the key's hash. That is enough: nobody can find another key with the same bytes. */
export function shortKey(publicKey: Uint8Array): string {
  return toHex(sha3_256(publicKey).subarray(0, 16));
}

/** The upgrade as models and modules see it: `parameter` names what changes, `value` describes all changes in one line. */
export function describeUpgrade(
  { proposal }: Pick<IdentifiedProposal, 'proposal'>,
  committee: ReturnType<CommitteeNow>,
): UpgradeWords {
  const upgrade = readOr(proposal);
  if (upgrade instanceof PqError) {
    return { description: upgrade.message, parameter: '', value: 'malformed upgrade' };
  }
  const { epoch, joins, leaves, stakes, rotations, parameters } = upgrade;
  const nameOf = (author: number): string => {
    const name = committee?.epoch === epoch ? committee.validators[author]?.name : undefined;
    return name ?? `validator ${author + 1} of epoch ${epoch}`;
  };
  const members = [
    ...joins.map(({ name, stake, publicKey }) => `${name} joins with stake ${stake} and key ${shortKey(publicKey)}`),
    ...leaves.map((author) => `${nameOf(author)} leaves`),
    ...stakes.map(({ author, stake }) => `stake of ${nameOf(author)} is ${stake}`),
    ...rotations.map(({ author, publicKey }) => `${nameOf(author)} gets the new key ${shortKey(publicKey)}`),
  ];
  const values = parameters === null ? [] : PARAMETER_NAMES.map((name) => `${name} is ${parameters[name]}`);
  return {
    description: `ends epoch ${epoch}`,
    parameter: members.length > 0 ? 'committee' : PARAMETER_NAMES.join(','),
    value: [...members, ...values].join(', '),
  };
}
