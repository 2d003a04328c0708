/** Counts each rule and check in the metrics, and notes vetoed records in the audit log. No other place has a trace of such a record. */
import type { Policy } from '../../agent/policy.ts';
import type { Basis } from '../../agent/reasons/grounds.ts';
import { toHex } from '../../common/bytes.ts';
import type { Vetoed } from '../../node/admission/screening.ts';
import type { Audit } from '../../node/audit-log.ts';
import type { JudgedRecord } from '../../node/drive/judge.ts';
import type { NodeMetrics } from '../../node/metrics/metrics.ts';

/** The lengths at which `pq explain` shows the id of a policy and the hash of a list. */
const POLICY_DIGITS = 16;
const LIST_DIGITS = 12;

export interface RuleReportParts {
  readonly metrics: Pick<NodeMetrics, 'count'>;
  readonly audit: Audit | undefined;
  readonly policy: () => Policy;
}

export class RuleReports {
  readonly #parts: RuleReportParts;

  constructor(parts: RuleReportParts) {
    this.#parts = parts;
  }

  /** Each series begins at 0, or Prometheus would miss the first record of a rule. */
  notePolicy(): void {
    const { metrics, policy } = this.#parts;
    const { rules = [], modules } = policy();
    for (const { name } of [...rules, ...modules.filter(({ isCheck }) => isCheck)])
      for (const metric of ['rules_fired_total', 'rules_failed_total'] as const) metrics.count(metric, [name], 0);
  }

  voted(records: readonly JudgedRecord[], basis: Basis): void {
    const fired = new Map<string, number>();
    const failed = new Map<string, number>();
    for (let i = 0; i < records.length; i++) {
      const { answer } = records[i]!;
      if (answer === undefined) continue;
      const checks = basis.failedChecksAt(answer);
      if (checks !== undefined) for (const name of checks) failed.set(name, (failed.get(name) ?? 0) + 1);
      const outcome = basis.rulesAt(answer);
      if (outcome === undefined) continue;
      for (const name of outcome.fired.concat(outcome.checks ?? [], outcome.asking ?? []))
        fired.set(name, (fired.get(name) ?? 0) + 1);
      for (const { name } of outcome.failed ?? []) failed.set(name, (failed.get(name) ?? 0) + 1);
    }
    for (const [name, count] of fired) this.#parts.metrics.count('rules_fired_total', [name], count);
    for (const [name, count] of failed) this.#parts.metrics.count('rules_failed_total', [name], count);
  }

  /** Resolves when the entry is on disk. Never rejects. */
  vetoed({ client, id, kind, key, rules, hasFired }: Vetoed): Promise<void> | undefined {
    const { metrics, audit } = this.#parts;
    for (const name of rules) metrics.count(hasFired ? 'rules_fired_total' : 'rules_failed_total', [name]);
    const policy = this.#parts.policy();
    const conditions = policy.rules?.flatMap(({ name, when }) => (rules.includes(name) ? when : [])) ?? [];
    const words = new Set(conditions.flatMap((when) => when.split(/\W+/)));
    const lists = policy.lists?.filter(({ name }) => words.has(name)) ?? [];
    const details = {
      kind,
      key,
      id: toHex(id),
      rules,
      ...(client.owner !== undefined && { owner: client.owner }),
      policy: policy.id.slice(0, POLICY_DIGITS),
      ...(lists.length > 0 && { lists: lists.map(({ name, sha256 }) => `${name}@${sha256.slice(0, LIST_DIGITS)}`) }),
    };
    const action = hasFired ? 'fired' : 'unknown';
    return audit?.({ subject: 'vetoes', action, via: 'client', by: client.client ?? '', details });
  }
}
