import { fieldUsersOf } from '../../../agent/records/kind-readers.ts';
import type { WindowSet } from '../../../agent/windows/window-set.ts';
import { withWindows } from '../../../agent/windows/window-values.ts';
import type { FeatureHost } from '../../core.ts';
import type { Feature } from '../../feature.ts';
import type { Policies } from '../policies/policies.ts';
import { type AsJudged, Windows } from './windows.ts';

export function createWindows(core: FeatureHost): Windows {
  const { parts, consensus } = core;
  const { keepDecisions } = parts.history;
  const { keepBodiesMs = Number.POSITIVE_INFINITY } = core.application;
  return new Windows({
    kernels: parts.kernels,
    clock: { now: parts.clock.now, after: parts.clock.after, systemMs: () => parts.clock.latestMs() },
    time: parts.clock,
    log: parts.log,
    handOver: parts.handOver,
    archive: core.archivist.reader,
    randomBytes: parts.randomSalt,
    open: () => parts.windows!.open(),
    isPending: (id) => core.isPending(id),
    readers: () => parts.agent.readers,
    keepMs: keepDecisions === 'all' ? keepBodiesMs : Math.min(keepBodiesMs, keepDecisions),
    name: () => consensus.committee.validators[consensus.self ?? -1]?.name,
  });
}

export function asJudgedBy({ parts }: FeatureHost, windows: Windows, policies: Policies | undefined): AsJudged {
  return (decision, item) => {
    const set = windows.setOf(item.kind);
    if (set === undefined) return item;
    return withWindows(parts.agent.readers.one(item), set, (decision && policies?.windowsAtVote(decision, set)) ?? []);
  };
}

export function windowsFeature({ parts }: FeatureHost, windows: Windows): Feature {
  const sets = (): readonly WindowSet[] => parts.windows?.sets() ?? [];
  return {
    check: () => windows.check(sets()),
    open: () => windows.configure(sets()),
    onPolicy: () => void windows.configure(sets()),
    problems: () => windows.problems(),
    obstacle(isVoteNeeded) {
      const { policy } = parts.agent.readers;
      const isNeeded = (kind: string, name: string): boolean =>
        isVoteNeeded
          ? fieldUsersOf({ ...policy, windows: [] }, kind).some(({ fields }) =>
              fields.some(({ path }) => path === name),
            )
          : policy.rulebook.vetoes.get(kind)?.has(name) === true;
      const isBlocked = windows.sets.some((set) => windows.unknownIn(set).some((name) => isNeeded(set.kind, name)));
      return isBlocked || windows.leapGuard.isRefusing ? 'WINDOWS_UNKNOWN' : undefined;
    },
    closesBefore: 'archive',
    close: () => windows.close(),
  };
}
