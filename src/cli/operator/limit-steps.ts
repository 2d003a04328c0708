/** The steps of an upgrade from 0.11.0 for a home with limits or reviews. */
import { namedValue } from '../../protocol/named-value.ts';
import type { RecordSchema } from '../../records/schema.ts';
import { isFolded } from '../../records/windows/folding.ts';
import { countsLabels } from '../../records/windows/window-set.ts';
import type { LoadedHome } from './upgrade-steps.ts';

export function limitSteps({ settings: { review = {} }, agent: { readers } }: LoadedHome): string[] {
  const { windows, schemas, rulebook, isChecked } = readers.policy;
  const steps: string[] = [];
  for (const set of windows) {
    const { kind } = set;
    const schema = schemas.get(kind)?.plain ?? schemas.get(kind);
    for (const path of new Set(readers.summands.get(kind)?.columns.map((column) => column.path))) {
      if (schema && forbidsNegative(schema, path)) continue;
      steps.push(
        `A record of ${kind} with a negative ${path} will be refused. If refunds must make room in its limit, give the field a negative "minimum" in the schema.`,
      );
    }
    const folded = set.windows.filter(isFolded).map(({ name }) => name);
    if (folded.length > 0)
      steps.push(
        `These windows of ${kind} will ignore capitals and blanks in ids: ${folded.join(', ')}. The start fills them again, so restart one member at a time.`,
      );
    if (
      set.time === undefined &&
      set.windows.filter(rulebook.readerOf(kind)).some((each) => !each.only && !countsLabels(each))
    )
      steps.push(
        `A record of ${kind} that has left its window can no longer be reconsidered. Send such a record under a new key.`,
      );
    if (set.windows.length > 0 && isChecked?.(kind))
      steps.push(
        `Simultaneous records of ${kind} will wait for their order. A check that reads a window may be asked several times for one record.`,
      );
  }
  for (const [kind, { sender }] of Object.entries(review))
    if (sender === undefined)
      steps.push(
        `Agree to approve no cases of ${kind} from the first restart to the last. While any member runs 0.11.0, the others can approve a case against this member's veto or limit. Afterwards, this member's cases will need its own approval. If nobody answers them here, write sender: false in the setting review.`,
      );
  return steps;
}

function forbidsNegative({ document, checkOfPart }: RecordSchema, path: string): boolean {
  const steps = path.split('.').flatMap((name) => ['properties', name]);
  return namedValue(document, steps) !== undefined && ![-1, '-1', '-1.00'].some(checkOfPart(steps));
}
