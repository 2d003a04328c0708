import { bytes, harmless, plural } from '../../common/format.ts';
import type { StoreReport } from '../../node/check/store-report.ts';
import type { Terminal } from './terminal.ts';

/** The content of a store and its damage, as lines. */
export function reportLines(terminal: Terminal, report: StoreReport): string[] {
  const { commits, blocks, log, certificates, lastSigned, snapshots, findings } = report;
  const verdict = report.ok
    ? `${terminal.paint('green', 'OK')}  the store of ${harmless(report.home)}`
    : `${terminal.paint('red', 'DAMAGED')}  the store of ${harmless(report.home)}: ${plural(report.findingCount, 'finding')}`;
  const rows: [string, string][] = [
    ['chain', `${harmless(report.chainName)}  ${report.chainId}`],
    ['commits', commits.last === 0 ? 'none' : `${commits.first} to ${commits.last}, epoch ${report.epoch}`],
    ['executed', executedText(report)],
    [
      'decisions',
      `${report.decisions} in these commits, and ${plural(report.pendingProposals, 'proposal')} not decided yet`,
    ],
    [
      'blocks',
      `${blocks.signed} signed, up to round ${blocks.lastRound}${blocks.unsigned > 0 ? `, ${blocks.unsigned} own not signed` : ''}; ${bytes(blocks.bytes)}`,
    ],
    [
      'old records',
      blocks.stripped === 0 ? 'no bodies deleted' : `bodies deleted in ${plural(blocks.stripped, 'block')}`,
    ],
    ['certificates', certificates.count === 0 ? 'none' : `${certificates.count}, up to commit ${certificates.last}`],
    [
      'log',
      `${plural(log.segments, 'segment')}, ${plural(log.frames, 'frame')} up to ${log.lastFrame}, the index has ${log.indexedFrame}`,
    ],
    ...log.torn.map(({ sequence, path, position }): [string, string] => [
      'torn tail',
      `frame ${sequence} is not whole: a crash cut off its write, or several of its bytes have changed (${harmless(path)} at ${position})`,
    ]),
    [
      'snapshots',
      snapshots.length === 0
        ? 'none'
        : snapshots.map((one) => `of commit ${one.index} (${bytes(one.bytes)})`).join(', '),
    ],
    ['archive', archiveText(report)],
    ['last signed', lastSigned === null ? 'no record' : lastSignedText(lastSigned)],
    [
      'on disk',
      `log ${bytes(report.bytes.log)}, index ${bytes(report.bytes.index)}, snapshots ${bytes(report.bytes.snapshots)}, archive ${bytes(report.bytes.archive)}`,
    ],
  ];
  const width = Math.max(...rows.map(([name]) => name.length));
  const wrong = findings.map(({ code, message }) => `  ${terminal.paint('red', code)}: ${harmless(message)}`);
  const more = report.findingCount - findings.length;
  return [
    verdict,
    ...rows.map(([name, text]) => `  ${name.padEnd(width)}  ${text}`),
    ...wrong,
    ...(more > 0 ? [`  and ${more} more`] : []),
  ];
}

function executedText({ replayedFrom, findingCount, commits }: StoreReport): string {
  if (commits.last === 0) return 'nothing to execute';
  if (replayedFrom.length === 0) return findingCount > 0 ? 'not tried: see below' : 'nothing';
  const from = replayedFrom.map((start) => (start === 0 ? 'the first commit' : `the snapshot of commit ${start}`));
  return `again from ${from.join(', from ')}: every digest is the recorded one`;
}

function archiveText({ archive }: StoreReport): string {
  if (archive === null || archive.segments === 0) return 'empty';
  const { first, last, decisions, segments, sealed, missingCommits } = archive;
  const missing = missingCommits === 0 ? '' : `; ${plural(missingCommits, 'commit')} still missing`;
  return `${plural(decisions, 'decision')} of commits ${first} to ${last}, in ${plural(segments, 'segment')}, ${sealed} sealed${missing}`;
}

function lastSignedText({ epoch, round, votedIndex, damaged }: NonNullable<StoreReport['lastSigned']>): string {
  const text = `epoch ${epoch}, round ${round}, with a vote for commit ${votedIndex}`;
  return damaged ? `${text}; its other slot was cut off, as a crash does` : text;
}
