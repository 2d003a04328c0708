/** `pq proof --since`: fetches the file of a period. This folder has the parts of `pq proof` and `pq verify` for more than one decision. */
import { createReadStream } from 'node:fs';
import { AnswerVerifier } from '../../client/http/answer-verifier.ts';
import type { HttpNode } from '../../client/http/http-node.ts';
import { MAX_WAIT_MS } from '../../client/limits.ts';
import { linesOf, type Times, timeText } from '../../client/period/lines.ts';
import { isPqError } from '../../common/errors.ts';
import { bytes, harmless } from '../../common/format.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import { Spool } from '../../disk/spool.ts';
import { loadKernels } from '../../kernels/load.ts';
import { Terminal } from '../ui/terminal.ts';

interface JsonPage {
  readonly lines?: string;
  readonly nextPageToken?: string;
  readonly commit?: string;
  readonly lastCommit?: string;
}

export interface PeriodOrder extends Times {
  /** False if the period ends now. Nothing proves that end yet, and no auditor asks for it. */
  readonly hasEnd: boolean;
  /** The range of a checkpoint. */
  readonly checkpoint: string | undefined;
  readonly out: string;
}

/** Returns false if the file will not verify. Throws the codes of the call `Period`. An earlier file is then unchanged. */
export async function writePeriod(
  node: HttpNode,
  { sinceMs, untilMs, hasEnd, checkpoint, out }: PeriodOrder,
): Promise<boolean> {
  const progress = new Terminal(process.stderr, process.env);
  const request = { startTime: timeText(sinceMs), endTime: timeText(untilMs), checkpoint };
  let size = 0;
  const spool = new Spool(out);
  try {
    let page: JsonPage = {};
    do {
      page = await node.call('Period', { ...request, pageToken: page.nextPageToken }, MAX_WAIT_MS);
      const { lines = '', commit, lastCommit } = page;
      size += Buffer.byteLength(lines);
      progress.status(
        `  ${bytes(size)} written, at commit ${Math.min(Number(commit), Number(lastCommit))} of ${Number(lastCommit)}`,
        performance.now(),
      );
      spool.add(lines);
    } while (page.nextPageToken);
    replaceFile(out, spool.read(), { isPrivate: true });
  } finally {
    progress.clearStatus();
    spool.close();
  }
  new Terminal(process.stdout, process.env).advice(`${out}: the period, in ${bytes(size)}. Check it with pq verify.`);
  const verifier = new AnswerVerifier(loadKernels(), await node.get('/v1/genesis'));
  try {
    const options = { untilMs: hasEnd ? untilMs : undefined };
    const { withoutRecord } = await verifier.verifyPeriod(linesOf(createReadStream(out)), options);
    if (withoutRecord)
      progress.line(`The records up to ${withoutRecord.last} are deleted, so the file has only their decisions.`);
    return true;
  } catch (error) {
    if (!isPqError(error)) throw error;
    progress.line(`The file will not verify. ${error.code}: ${harmless(error.message)}`);
    return false;
  }
}
