/** The facts that must be true of the network. Events change them, and checks compare the validators with them. */
import { LAST_RELEASE } from '../compatibility/release.ts';

export const THIS_RELEASE = 'this';
export const RELEASES = [THIS_RELEASE, LAST_RELEASE];
/** One of `RELEASES`. */
export type Release = string;

/** `follows`: a copy of its backup runs. `lost`: it is down, and has only its backup. */
export type Condition = 'signs' | 'follows' | 'signer down' | 'down' | 'lost';

export interface Signer {
  readonly home: string;
  readonly address: string;
  /** The folders with the certificates of both sides. Absent for a socket. */
  readonly tls?: { readonly signer: string; readonly validator: string };
}

/** The data that a member was given, and that its peers cannot supply. */
export class OwnData {
  findings: { readonly id: string; readonly answer: string; readonly note: string | undefined }[] = [];
  imports: { readonly customer: string; readonly count: number; readonly month: number }[] = [];
  labels: { readonly id: string; readonly label: string }[] = [];
  /** Cards that it has reported as frauds to all members, each with its record of labels. */
  published: { readonly id: string; readonly customer: string; readonly record: string; readonly month: number }[] = [];
  /** The ids of the reported records that the shared model must learn from. */
  modelRows: string[] = [];
  /** The ids of the reported records that its forest must learn from. */
  forestRows: string[] = [];
  /** Also counts the rows whose report is under way. */
  mostForestRows = 0;
  reasons: { readonly id: string; readonly reasons: object; readonly month: number }[] = [];
  clients: { readonly name: string; readonly token: string; isRemoved: boolean }[] = [];
  /** The ids of the scoped client's records. */
  owned: string[] = [];
  /** The subject, the action and the main detail of each entry. */
  audit: string[] = [];
}

export interface Member {
  readonly name: string;
  readonly port: number;
  readonly apiPort: number;
  /** The folder at which the path `home` begins. */
  readonly folder: string;
  home: string;
  own: OwnData;
  /** True if it was given data since its last start. */
  hasNewData?: boolean;
  release: Release;
  condition: Condition;
  /** The first epoch with its present keys. */
  keyEpoch: number;
  /** True if its settings have `retain: all`. */
  retainsAll: boolean;
  /** True if its home is a copy of its backup. */
  isRestored?: boolean;
  signer?: Signer | undefined;
  /** The result of `pq backup` with its present keys. */
  backup?: { readonly folder: string; readonly epoch: number; readonly own: OwnData };
}

export interface LoanRecord {
  readonly kind: 'loan';
  readonly key: string;
  readonly data: object;
}

/** A final answer that a client got. */
export interface Decided {
  readonly id: string;
  readonly record: LoanRecord;
  readonly decision: string;
  readonly commit: number;
}

export class Model {
  /** Each has a stake of 1. */
  members: Member[] = [];
  /** The number of members that there have been. */
  everJoined = 0;
  epoch = 0;
  /** If present, only this member has windows and forests, and is given data of its own. */
  onlyOwner: string | undefined;
  /** The ids of the cards whose published report was taken back. */
  readonly withdrawn = new Set<string>();
  /** True once all members have run with the setting `review`. */
  hasReviews = false;
  /** The number of months that have passed. The records of earlier months are deleted. */
  month = 0;
  /** The number of {@link samples} whose records are deleted. */
  deletedSamples = 0;
  /** True once the members keep only a few commits in their block logs. */
  hasShortLogs = false;
  /** True once the network has passed commit 5 000, where the first segment ends. */
  hasFullSegment = false;
  /** The newest commit that must be in a sealed segment. */
  sealedCommit = 0;
  /** The newest file of `pq checkpoint`. */
  checkpoint: { readonly range: string } | undefined;
  /** Every member must list these. */
  readonly decided: Decided[] = [];
  /** Some of {@link decided}, from all times. Every member must prove these. */
  readonly samples: Decided[] = [];

  get signing(): Member[] {
    return this.members.filter(({ condition }) => condition === 'signs');
  }

  get running(): Member[] {
    return this.members.filter(({ condition }) => condition !== 'down' && condition !== 'lost');
  }

  get outdated(): Member[] {
    return this.members.filter(({ release }) => release !== THIS_RELEASE);
  }

  get hasQuorum(): boolean {
    return this.signing.length >= quorumOf(this.members.length);
  }

  hasOwnData({ name }: Member): boolean {
    return (this.onlyOwner ?? name) === name;
  }

  /** True if the others that sign are a quorum in a committee of `size` members. */
  decidesWithout(member: Member | undefined, size = this.members.length): boolean {
    return this.signing.filter((other) => other !== member).length >= quorumOf(size);
  }
}

export function quorumOf(stake: number): number {
  return Math.floor((2 * stake) / 3) + 1;
}
