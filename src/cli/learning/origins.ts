import { fileURLToPath } from 'node:url';
import type { LearningTask } from '../../backtest/learning/task.ts';
import { DEFAULT_LABEL, soundRecords } from '../../backtest/model/records.ts';
import type { PaymentRecord } from '../../devnet/records.ts';
import type { TrainingItem } from '../../member/learning/private-labels.ts';
import { openTable } from '../../tables/table.ts';
import { ORIGINS } from '../../validator/devnet.ts';

/** Labelled web origins, with the member that knows each. data/README.md names their sources. */
const SHIPPED_LABELS = fileURLToPath(new URL('../../../data/labels.csv', import.meta.url));
/** Number of members in the shipped file. Further members share their labels. */
const KINDS = 3;
/** The smallest network in which one member may lie. */
const MIN_WITH_LIAR = 4;

/** The task of the demonstration: the members of a development network learn phishing, and the last one lies if there are enough. */
export async function originsTask(
  validators: number,
  heldOut: readonly PaymentRecord[],
  rounds: number,
): Promise<LearningTask> {
  const records = await soundRecords(await openTable(SHIPPED_LABELS), { label: DEFAULT_LABEL }, []);
  const liars = validators < MIN_WITH_LIAR ? 0 : 1;
  const honest = validators - liars;
  const members: TrainingItem[][] = Array.from({ length: honest }, () => []);
  for (const [i, { item, label }] of records.entries()) {
    const kind = Number(item.data.member) - 1;
    // Members `kind`, `kind` + 3, … share the labels of this kind.
    const sharers = Math.ceil((honest - kind) / KINDS);
    if (sharers > 0) members[kind + KINDS * (i % sharers)]!.push(itemOf(String(item.data.origin), label === true));
  }
  const judged = heldOut.map(({ origin, positive }) => itemOf(origin, positive === true));
  return { spec: ORIGINS, members, liars, heldOut: judged, rounds };
}

function itemOf(origin: string, reject: boolean): TrainingItem {
  return { kind: 'transaction', data: { origin }, reject };
}
