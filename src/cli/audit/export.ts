/** `pq proof --since`: fetches the file of a period. This folder has the parts of `pq proof` and `pq verify` for more than one decision. */
import type { HttpNode } from '../../client/http/http-node.ts';
import { MAX_WAIT_MS } from '../../client/limits.ts';
import { type Times, timeText } from '../../client/period/lines.ts';
import { bytes } from '../../common/format.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import { Spool } from '../../disk/spool.ts';
import { Terminal } from '../ui/terminal.ts';

interface JsonPage {
  readonly lines?: string;
  readonly nextPageToken?: string;
  readonly commit?: string;
  readonly lastCommit?: string;
}

/** `checkpoint`: the range of a checkpoint. Throws the codes of the call `Period`. An earlier file is then unchanged. */
export async function writePeriod(
  node: HttpNode,
  times: Times,
  checkpoint: string | undefined,
  out: string,
): Promise<void> {
  const progress = new Terminal(process.stderr, process.env);
  const request = { startTime: timeText(times.sinceMs), endTime: timeText(times.untilMs), checkpoint };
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
}
