/** The one list of all that a home holds. Backups, new keys, the start and `pq doctor` go through it. */
import { HOME_LAYOUT as AT } from '../../disk/home-layout.ts';
import { carryAudit } from '../audit-log.ts';
import { FORESTS_PART } from '../features/forests/home-part.ts';
import { LABELS_PART } from '../features/labels/home-part.ts';
import { LEARNING_PART } from '../features/learning/home-part.ts';
import { OWNERS_PART } from '../features/owners/home-part.ts';
import { POLICIES_PART } from '../features/policies/home-part.ts';
import { REVIEW_PART } from '../features/review/home-part.ts';
import { WINDOWS_PART } from '../features/windows/home-part.ts';
import type { HomePart } from './part.ts';

export const HOME_PARTS: readonly HomePart[] = [
  {
    name: 'keys',
    what: 'the encrypted keys',
    travel: [],
    paths: [AT.keystore, AT.entry, AT.consent],
  },
  {
    name: 'settings',
    what: 'settings, and approved upgrades',
    travel: [],
    paths: [AT.config, AT.approvals],
  },
  {
    name: 'network',
    what: 'genesis, later committees, and addresses',
    travel: [],
    paths: [AT.genesis, AT.givenEpochs, AT.givenAddresses, AT.epochs, AT.members],
  },
  {
    name: 'clients',
    what: 'named clients',
    travel: [],
    paths: [AT.clients],
  },
  {
    name: 'audit',
    what: 'the audit log',
    travel: [{ copy: carryAudit }],
    paths: [AT.audit],
  },
  REVIEW_PART,
  WINDOWS_PART,
  LABELS_PART,
  LEARNING_PART,
  FORESTS_PART,
  POLICIES_PART,
  OWNERS_PART,
  {
    name: 'archive',
    what: 'decisions and proofs',
    travel: [],
    paths: [AT.archive, AT.givenArchive],
    storeNames: ['archive'],
  },
  {
    name: 'store',
    what: 'blocks and snapshots',
    travel: { never: 'peers supply them' },
    paths: [AT.log, AT.index, AT.snapshots],
    storeNames: ['format', 'chainId', 'protocolVersion', 'installed', 'rewritten', 'epoch', 'evidence'],
  },
  {
    name: 'last-signed',
    what: 'the record of what the keys have signed',
    travel: { never: 'a copy could sign twice' },
    paths: [`${AT.record}*`, AT.neverSigned, AT.recoveryReported, AT.recoverySigned],
    storeNames: ['lastSigned'],
  },
  {
    name: 'process',
    what: 'locks, status and the local token',
    travel: { never: 'a start makes them' },
    paths: [
      AT.token,
      AT.address,
      AT.api,
      AT.status,
      AT.reloadRequest,
      AT.reloadAnswer,
      AT.diskCheck,
      'data/LOCK*',
      'data/kernel-lock',
      'data/stderr-*',
    ],
  },
];
