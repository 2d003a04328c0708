/** Writes deploy/dashboard.json, the dashboard for Grafana: `npm run dashboard`. */
import { writeFileSync } from 'node:fs';
import { VizLegendOptionsBuilder } from '@grafana/grafana-foundation-sdk/common';
import {
  type Dashboard,
  DashboardBuilder,
  DatasourceVariableBuilder,
  QueryVariableBuilder,
  RowBuilder,
  VariableRefresh,
} from '@grafana/grafana-foundation-sdk/dashboard';
import { DataqueryBuilder } from '@grafana/grafana-foundation-sdk/prometheus';
import { PanelBuilder } from '@grafana/grafana-foundation-sdk/timeseries';

/** A query, and the words that follow the instance in its legend. */
type Query = readonly [expression: string, legend?: string];
type Panel = readonly [title: string, unit: string, ...queries: Query[]];

const DATASOURCE = { type: 'prometheus', uid: '$datasource' };

const gauge = (name: string): string => `pq_${name}{instance=~"$instance"}`;
const rate = (name: string, ...labels: string[]): string =>
  `sum by (${['instance', ...labels].join(', ')}) (rate(${gauge(name)}[$__rate_interval]))`;
const percentile = (percent: number, name: string): Query => [
  `histogram_quantile(${percent / 100}, ${rate(`${name}_bucket`, 'le')})`,
  `p${percent}`,
];

const ROWS: Readonly<Record<string, readonly Panel[]>> = {
  Health: [
    ['Ready', 'bool_yes_no', [gauge('ready')]],
    ['Connected stake above the quorum', 'short', [`${gauge('stake_connected')} - ${gauge('stake_needed')}`]],
    ['Oldest undecided record', 's', [gauge('oldest_undecided_seconds')]],
    ['Connected peers', 'bool_yes_no', [gauge('peer_connected'), 'to {{validator}}']],
    ['Clock offset of peers', 's', [gauge('peer_clock_offset_seconds'), 'to {{validator}}']],
    ['Equivocations since the start', 'short', [gauge('equivocations_total')]],
  ],
  Decisions: [
    ['Decisions', 'ops', [rate('proposals_decided_total', 'decision'), '{{decision}}']],
    ['Finality', 's', percentile(50, 'finality_seconds'), percentile(99, 'finality_seconds')],
    ['API calls', 'reqps', [rate('api_calls_total', 'client', 'code'), '{{client}} {{code}}']],
  ],
  Models: [
    ['Opinions', 'ops', [rate('opinions_total', 'result'), '{{result}}']],
    ['Time to judge', 's', percentile(50, 'model_seconds'), percentile(99, 'model_seconds')],
    ['Votes of the members', 'ops', [rate('member_votes_total', 'validator', 'result'), '{{validator}} {{result}}']],
  ],
  Machine: [
    ['Time to sign', 's', percentile(90, 'signing_seconds')],
    ['Time to sync the disk', 's', percentile(90, 'disk_sync_seconds')],
    ['Disk', 'bytes', [gauge('store_bytes'), 'used'], [gauge('disk_free_bytes'), 'free']],
    ['Processor', 'percentunit', [rate('cpu_seconds_total', 'part'), '{{part}}']],
    ['Memory', 'bytes', [gauge('resident_memory_bytes')]],
    ['Event loop delay', 's', percentile(99, 'event_loop_delay_seconds')],
  ],
};

export function dashboard(): Dashboard {
  const builder = new DashboardBuilder('photon-quasar')
    .uid('photon-quasar')
    .refresh('30s')
    .time({ from: 'now-3h', to: 'now' })
    .withVariable(new DatasourceVariableBuilder('datasource').type('prometheus'))
    .withVariable(
      new QueryVariableBuilder('instance')
        .datasource(DATASOURCE)
        .query('label_values(pq_build_info, instance)')
        .refresh(VariableRefresh.OnTimeRangeChanged)
        .multi(true)
        .includeAll(true),
    );
  let id = 0;
  for (const [row, panels] of Object.entries(ROWS)) {
    builder.withRow(new RowBuilder(row).id(++id));
    for (const [title, unit, ...queries] of panels) {
      const targets = queries.map(([expression, legend = ''], i) =>
        new DataqueryBuilder().refId('AB'[i]!).expr(expression).legendFormat(`{{instance}} ${legend}`.trim()),
      );
      const panel = new PanelBuilder().id(++id).title(title).unit(unit).datasource(DATASOURCE).targets(targets);
      builder.withPanel(panel.legend(new VizLegendOptionsBuilder().showLegend(true)).span(8).height(8));
    }
  }
  return builder.build();
}

if (import.meta.main) writeFileSync(new URL('../deploy/dashboard.json', import.meta.url), JSON.stringify(dashboard()));
