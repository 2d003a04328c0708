/** The two ways in which an operator ends a loss: a backup fills the part in, or the home goes on without the data. */
import { PqError } from '../../common/errors.ts';
import { carriersOf, type HomePart } from '../../member/stored/part.ts';
import { checkBackup } from '../backup-list.ts';
import { watchFiles } from '../deleted-files.ts';
import type { Loss, LossList } from '../losses.ts';
import { HANDED_PARTS } from '../manifest.ts';
import { HAND_OVER_ADVICE, type HandOver } from './hand-over.ts';
import { memberIn } from './previous-home.ts';
import { type HandOverParts, takePart, warnOfPart } from './take-part.ts';

/** Takes the parts that were not copied from a backup of any age. Returns false if the backup cannot supply some of them. */
export async function fillIn(parts: HandOverParts, losses: LossList, backup: string): Promise<boolean> {
  const { list, damaged } = checkBackup(backup);
  const due = losses.all.filter(({ unreadKey }) => unreadKey === memberIn(backup)!.key);
  // Nobody can tell whether the backup has all deleted files, so only the operator ends such a loss.
  const ending = due.filter(({ deleted }) => deleted === undefined);
  let isWhole = true;
  for (const part of HANDED_PARTS.filter(({ name }) => due.some((loss) => loss.part === name))) {
    const isDamaged = damaged.some(([, name]) => name === part.name || name === '');
    if (isDamaged) warnOfPart(parts.log, part, `It is damaged in ${backup}.`);
    if (!isDamaged && (await takePart(parts, part, carriersOf(part), { from: backup, isFilling: true }))) {
      for (const carrier of carriersOf(part)) carrier.lose?.(parts, list?.madeMs ?? 0);
      await parts.store.sync();
      const left = (loss: Loss): Loss[] => {
        if (loss.part !== part.name || !due.includes(loss)) return [loss];
        return ending.includes(loss) ? [] : [{ ...loss, isFilled: true }];
      };
      // A backup of release 0.2.0 lacks some parts, and does not say so.
      if (list !== undefined) losses.replace(losses.all.flatMap(left));
    } else isWhole = false;
  }
  watchFiles(parts.home);
  return isWhole && !ending.some((loss) => losses.all.includes(loss));
}

/** Goes on without the lost data of a part, and ends its warning. Throws `HAND_OVER_OPEN`. */
export async function acceptLoss(home: string, handOver: HandOver, part: HomePart): Promise<void> {
  if (handOver.isOpen(part.name))
    throw new PqError('HAND_OVER_OPEN', `This home still waits for the part ${part.name}. ${HAND_OVER_ADVICE}`);
  await part.giveUp?.(home);
  handOver.losses.replace(handOver.losses.all.filter((loss) => loss.part !== part.name));
}
