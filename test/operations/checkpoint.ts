/** The steps of "Checkpoints" in docs/verify.md. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { EPOCHS } from './committee.ts';
import { eventually } from './eventually.ts';
import type { Network } from './machine.ts';
import { type Member, THIS_RELEASE } from './model.ts';

/** The checkpoint must cover every finished segment, have the same digest at the other members, and prove the first decision. */
export async function makeCheckpoint({ machine, model }: Network, member: Member): Promise<void> {
  const pq = (line: string): Promise<string> => machine.pq(THIS_RELEASE, line);
  const file = `${machine.newName('checkpoint')}.json`;
  const { range, digest } = await eventually(`a checkpoint covers commits 1 to ${model.sealedCommit}`, async () => {
    const made = JSON.parse(await pq(`checkpoint --home ${member.home} --out ${file} --json`));
    assert.ok(Number(/^1-(\d+)$/.exec(made.range)?.[1]) >= model.sealedCommit, `its range is ${made.range}`);
    return made;
  });
  for (const { name, home } of model.signing.filter((other) => other !== member)) {
    const line = `checkpoint --home ${home} --range ${range} --out compared.json --json`;
    const compared = await eventually(`${name} makes the checkpoint ${range}`, () => pq(line));
    assert.equal(JSON.parse(compared).digest, digest, `the digest of ${name}'s checkpoint`);
  }
  const { id } = model.samples[0]!;
  await pq(`proof ${id} --home ${member.home} --checkpoint ${file} --out answer.json`);
  const epochs = model.epoch > 0 ? ` --epochs ${EPOCHS}` : '';
  // Only the record shows its kind, and it is deleted after a month.
  const verdict = model.month > 0 ? 'VERIFIED|INCOMPLETE.*No proof shows: kind\\.' : 'VERIFIED';
  const verified = await pq(`verify answer.json --genesis genesis.json${epochs} --checkpoint ${file}`);
  assert.match(verified, new RegExp(`^(?:${verdict}).*covers this decision`, 's'));
  model.checkpoint = JSON.parse(readFileSync(machine.path(file), 'utf8'));
}
