import { equalBytes } from '../../common/bytes.ts';
import { PqError } from '../../common/errors.ts';
import { commitDigest, decodeCommit } from '../../protocol/blocks/commit.ts';
import { type Committee, committeeOf } from '../../protocol/committee/committee.ts';
import type { Genesis } from '../../protocol/committee/genesis.ts';
import { decodeCertificate, verifyCertificate } from '../../protocol/proofs/certificate.ts';
import { verifyEpochLink } from '../../protocol/proofs/epoch-chain.ts';
import * as keys from '../../store/keys.ts';
import { Epochs } from '../history/epochs.ts';
import { type CheckedStore, entriesOf } from './checked-store.ts';

type Parts = Omit<CheckedStore, 'committees'>;

export interface CertificateCounts {
  readonly count: number;
  /** The newest commit that begins a stored certificate; 0 if there is none. */
  readonly last: number;
}

/** The committee of each epoch, proven from genesis by the closing certificates in the store. */
export async function committeesOf(parts: Parts, genesis: Genesis): Promise<Committee[]> {
  const { kernels, disk, damages } = parts;
  const committees = [committeeOf(kernels, genesis)];
  const epochs = new Epochs(disk.store);
  for (let epoch = 0; ; epoch++) {
    const what = () => `The closing certificate of epoch ${epoch}`;
    const next = await damages.attemptLater('EPOCH_LINK', what, async () => {
      const link = epochs.link(epoch);
      return link && verifyEpochLink(kernels, committees[epoch]!, link, parts.verify);
    });
    if (next === undefined) return committees;
    committees.push(next);
  }
}

/** Checks that every stored certificate proves the commit that it is stored for. */
export async function checkCertificates(checked: CheckedStore): Promise<CertificateCounts> {
  const { disk, damages } = checked;
  const counts = { count: 0, last: 0 };
  for (const [key, bytes] of entriesOf(disk, keys.CERTIFICATE)) {
    await damages.pause();
    const index = keys.readU64(key, 1);
    counts.count += 1;
    counts.last = index;
    const what = () => `The certificate of commit ${index}`;
    await damages.attemptLater('CERTIFICATE_DAMAGED', what, () => checkOne(checked, index, bytes));
  }
  return counts;
}

async function checkOne(checked: CheckedStore, index: number, bytes: Uint8Array): Promise<void> {
  const { kernels, disk, committees } = checked;
  const certificate = decodeCertificate(bytes);
  const committee = committees[certificate.commits[0]?.epoch ?? 0];
  if (committee === undefined) throw new PqError('CERTIFICATE_EPOCH', 'the committee of its epoch is not in the store');
  const certified = await verifyCertificate(kernels, committee, certificate, checked.verify);
  const value = disk.bytes.get(keys.commitKey(index));
  const commit = value && decodeCommit(value.subarray(24, 24 + keys.readU64(value, 16)));
  // A removed commit cannot be compared with its certificate.
  const isSame = commit === undefined || equalBytes(commitDigest(kernels, commit), certified.digest);
  if (certified.index !== index || !isSame) throw new PqError('CERTIFICATE_OTHER', 'it is of another commit');
}
