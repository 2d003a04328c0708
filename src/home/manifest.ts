/** The one list of all that a home holds. Backups, new keys, the start and `pq doctor` go through it. */

import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { copyFile, filesIn } from '../disk/folders.ts';
import { HOME_LAYOUT as AT, homePaths } from '../disk/home-layout.ts';
import { FEATURE_PARTS } from '../member/features.ts';
import { plainFiles } from '../member/stored/carried-files.ts';
import { type Carrier, carriersOf, type HomePart, type PartSettings } from '../member/stored/part.ts';
import { highest, storedValues } from '../member/stored/stored-values.ts';
import { copyArchive } from '../node/archive/stored-archive.ts';
import { carryAudit } from '../node/audit-log.ts';
import { mergeEvidence } from '../node/history/evidence-book.ts';
import { RETENTION_NAME } from '../node/kept-retention.ts';
import { giveNetwork, knownNetwork } from '../node/known-network.ts';
import { CLOCK_NAME, rankOfKept } from '../node/time/kept-time.ts';
import { CLIENTS_CARRIER } from './carried-clients.ts';
import {
  checkAudit,
  checkClients,
  checkKeys,
  checkLastSigned,
  checkNetwork,
  checkProcessFiles,
  checkSettings,
} from './file-checks.ts';
import { checkArchiveFiles, checkStoreFiles } from './history-checks.ts';
import { giveTerms } from './known-terms.ts';
import { MASKS_PART } from './mask-notes.ts';

/** The mark that they are agreed stays behind: it is true only together with the store. */
const NEXT_KEYS = [AT.keystore, AT.entry, AT.consent].map((file) => `${AT.nextKeys}/${file}`);

/** A reload may choose another folder until the hand-over. */
const POLICY_NOTE: Carrier = {
  ...plainFiles(AT.policyNote),
  takeOver({ from, home }) {
    const timeOf = (folder: string): number =>
      statSync(homePaths(folder).policyNote, { throwIfNoEntry: false })?.mtimeMs ?? 0;
    if (timeOf(from) > timeOf(home)) copyFile(homePaths(from).policyNote, homePaths(home).policyNote);
  },
};

function wholeFolder(name: string): Carrier {
  return { copy: (from, to) => plainFiles(...filesIn(join(from, name))).copy(join(from, name), join(to, name)) };
}

export const HOME_PARTS: readonly HomePart[] = [
  {
    name: 'keys',
    what: 'the encrypted keys',
    check: checkKeys,
    travel: [{ ...plainFiles(...NEXT_KEYS, AT.keystore, AT.entry), isBackupOnly: true }],
    paths: [
      AT.keystore,
      AT.entry,
      AT.consent,
      AT.nextKeys,
      AT.previousHome,
      AT.losses,
      AT.lossesInData,
      AT.backupList,
      AT.retired,
    ],
  },
  {
    name: 'settings',
    what: 'settings, their files, the policy, the certificate that the home has made, and approvals',
    check: checkSettings,
    travel: [
      { ...plainFiles(AT.config, AT.approvals), isBackupOnly: true },
      plainFiles(AT.unmovedSettings),
      POLICY_NOTE,
      wholeFolder(AT.policyCopy),
      wholeFolder(AT.apiTls),
    ],
    paths: [AT.config, AT.approvals, AT.unmovedSettings, AT.policyNote, AT.policyCopy, AT.apiTls],
  },
  MASKS_PART,
  {
    name: 'network',
    what: 'genesis, later committees and terms, and addresses',
    check: checkNetwork,
    travel: [
      { ...plainFiles(AT.genesis), isBackupOnly: true },
      { copy: copyNetwork, isBackupOnly: true },
      { copy: giveTerms },
    ],
    paths: [AT.genesis, AT.givenEpochs, AT.givenTerms, AT.givenAddresses, AT.epochs, AT.terms, AT.members],
  },
  {
    name: 'clients',
    what: 'named clients',
    check: checkClients,
    travel: [CLIENTS_CARRIER],
    paths: [`${AT.clients}*`],
    watched: /\.json$/,
  },
  {
    name: 'audit',
    what: 'the audit log',
    check: checkAudit,
    travel: [{ copy: carryAudit, takeOver: ({ from, home }) => carryAudit(from, home) }],
    paths: [AT.audit],
  },
  ...FEATURE_PARTS,
  {
    name: 'evidence',
    what: 'proofs that a member signed twice',
    travel: [storedValues('evidence', ['evidence'], mergeEvidence)],
    paths: [],
    storeNames: ['evidence'],
  },
  {
    name: 'clock',
    what: 'the trusted time',
    travel: [{ ...storedValues('clock', [CLOCK_NAME], highest(rankOfKept)), isRebuilt: true }],
    paths: [],
    storeNames: [CLOCK_NAME],
  },
  {
    name: 'archive',
    what: 'decisions and proofs',
    check: checkArchiveFiles,
    travel: [{ copy: copyDecisions, isBackupOnly: true }],
    paths: [AT.archive, AT.givenArchive],
    storeNames: ['archive'],
  },
  {
    name: 'store',
    what: 'blocks and snapshots',
    check: checkStoreFiles,
    travel: { never: 'peers supply them' },
    paths: [AT.log, AT.index, AT.snapshots, AT.retention],
    storeNames: ['format', 'chainId', 'protocolVersion', 'installed', 'rewritten', 'epoch', RETENTION_NAME],
  },
  {
    name: 'last-signed',
    what: 'the record of what the keys have signed',
    check: checkLastSigned,
    travel: { never: 'a copy could sign twice' },
    paths: [`${AT.record}*`, AT.neverSigned, AT.recoveryReported, AT.recoverySigned],
    storeNames: ['lastSigned'],
  },
  {
    name: 'process',
    what: 'locks, status and the local token',
    check: checkProcessFiles,
    travel: { never: 'a start makes them' },
    paths: [
      AT.token,
      AT.starting,
      AT.address,
      AT.api,
      AT.status,
      AT.reloadRequest,
      AT.reloadAnswer,
      AT.dryRunRequest,
      AT.dryRunAnswer,
      AT.clockRequest,
      AT.clockAnswer,
      AT.diskCheck,
      AT.release,
      AT.inventory,
      `${AT.lock}*`,
      'data/kernel-lock',
      'data/stderr-*',
    ],
  },
];

/** The parts that a home with new keys takes over. */
export const HANDED_PARTS: readonly HomePart[] = HOME_PARTS.filter((part) =>
  carriersOf(part).some(({ takeOver }) => takeOver),
);

export function usedParts(settings: PartSettings): HomePart[] {
  return HANDED_PARTS.filter(({ setting }) => setting === undefined || Object.keys(settings[setting] ?? {}).length > 0);
}

/** `file`: relative to the home, with forward slashes. Undefined for a file of the operator. */
export function partOfFile(file: string): HomePart | undefined {
  const covers = (path: string): boolean =>
    path.endsWith('*') ? file.startsWith(path.slice(0, -1)) : `${file}/`.startsWith(`${path}/`);
  return HOME_PARTS.find((part) =>
    [...part.paths, ...carriersOf(part).flatMap(({ given }) => given ?? [])].some(covers),
  );
}

function copyNetwork(from: string, to: string): void {
  const network = knownNetwork(from);
  if (network.chain !== undefined || network.addresses.length > 0) giveNetwork(to, network);
}

/** The copy is outside `data/`, so no validator starts from it. */
function copyDecisions(from: string, to: string): void {
  const archive = [homePaths(from).archive, homePaths(from).givenArchive].find((path) => existsSync(path));
  if (archive !== undefined) copyArchive(archive, homePaths(to).givenArchive);
}
