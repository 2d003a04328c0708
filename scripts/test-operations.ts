/**
 * Sequences of operators' events on real homes: `npm run test:operations -- --seeds 1..10 --events 15`.
 *
 * After each event, the network must decide, and every member must have its own data and proofs.
 * A seed chooses the first release, whether records arrive during the events, and the events. `--release` and `--load` overrule it.
 * `--steps new-keys:alice,restart-all` runs these events instead. The exit code is 1 if a sequence failed.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { RELEASES, type Release, THIS_RELEASE } from '../test/operations/model.ts';
import { runSequence, type Sequence } from '../test/operations/sequence.ts';
import { buildIn } from '../test/support/built-package.ts';
import { releasedProgram } from '../test/support/released-program.ts';

function refuse(message: string): never {
  console.error(message);
  process.exit(2);
}

function sequencesOfArguments(): Sequence[] {
  const text = { type: 'string' } as const;
  const { values } = parseArgs({
    options: {
      seeds: text,
      events: text,
      release: text,
      steps: text,
      load: { type: 'boolean' },
    },
  });
  const { seeds = '1', events = '15', steps, load } = values;
  const release = values.release as Release | undefined;
  if (release !== undefined && !RELEASES.includes(release)) refuse(`--release is one of ${RELEASES.join(', ')}.`);
  if (steps !== undefined) {
    return [
      {
        release: release ?? THIS_RELEASE,
        hasLoad: load === true,
        steps: steps.split(',').filter(Boolean),
      },
    ];
  }
  const [, first, last = first] = /^(\d+)(?:\.\.(\d+))?$/.exec(seeds) ?? [];
  if (!(Number(first) <= Number(last)) || !/^\d+$/.test(events))
    refuse('Give numbers, as in --seeds 1..10 --events 15.');
  return Array.from({ length: Number(last) - Number(first) + 1 }, (_, i) => {
    const seed = Number(first) + i;
    const steps = { seed, count: Number(events) };
    return { release: release ?? RELEASES[seed % RELEASES.length]!, hasLoad: load ?? seed % 2 === 0, steps };
  });
}

const sequences = sequencesOfArguments();
const scratch = mkdtempSync(join(tmpdir(), 'pq-operations-'));
process.on('exit', () => rmSync(scratch, { recursive: true, force: true }));
process.env.PQ_PASSWORD = 'correct horse';
process.env.NODE_COMPILE_CACHE ??= join(scratch, 'compiled');
process.env.RELEASES_FOLDER ||= join(scratch, 'releases');
const programs = new Map<Release, string>([[THIS_RELEASE, await buildIn(join(scratch, THIS_RELEASE))]]);
const programOf = (release: Release): string => {
  if (!programs.has(release)) programs.set(release, releasedProgram(release, refuse));
  return programs.get(release)!;
};
let failed = 0;
for (const sequence of sequences) {
  const { release, hasLoad, steps } = sequence;
  // A build during the sequence would use up the time of its checks.
  programOf(release);
  console.log(`${'seed' in steps ? `seed ${steps.seed}` : 'steps'}, release ${release}, ${hasLoad ? 'load' : 'idle'}`);
  const beginMs = performance.now();
  const report = (text: string): void =>
    console.log(`${((performance.now() - beginMs) / 1000).toFixed(0).padStart(5)} s  ${text}`);
  try {
    await runSequence(sequence, programOf, report);
    report('passed');
  } catch (error) {
    failed++;
    report(`FAILED  ${(error as Error).message}`);
  }
}
console.log(`${sequences.length - failed} passed, ${failed} failed`);
// The checks of a failed sequence may still be waiting.
process.exit(failed === 0 ? 0 : 1);
