/** The steps of an upgrade that concern lists: see `upgrade-steps.ts`. */
import { sourcesOfList } from '../../validator/policy/rule-settings.ts';
import { lastPolicyOf } from '../../validator/policy/tests.ts';
import type { LoadedHome } from './upgrade-steps.ts';

export function listSteps({ home, settings, agent }: LoadedHome): string[] {
  const held = (lastPolicyOf(home)?.lists ?? []).filter(({ earlier }) => earlier);
  const steps = held.map(
    ({ name }) =>
      `The list ${name} is held, and its earlier versions are only in memory. Mend the list or its tests, and reload before this restart.`,
  );
  for (const [name, { holds, beginnings, lines }] of agent.parts.rulebook.entryLists) {
    const maySplit = sourcesOfList(settings.lists![name]!).files.some(({ split }) => split === undefined);
    if (beginnings.size > 0 && (holds === undefined || (maySplit && Buffer.from(lines).includes(';'))))
      steps.push(
        `In the list ${name}, the text before a remark and the parts between semicolons now stop records too. For whole entries, write remark: none and split: none.`,
      );
  }
  return steps;
}
