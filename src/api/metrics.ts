/** The counters of a node, in the text format of Prometheus. */
import type { NodeService } from '../node/service/service.ts';

type Sample = readonly [labels: string, value: number];
interface Metric {
  readonly name: string;
  readonly type: 'gauge' | 'counter';
  readonly help: string;
  readonly samples: readonly Sample[];
}

export function metricsText(service: NodeService): string {
  return metricsOf(service)
    .filter(({ samples }) => samples.length > 0)
    .map(({ name, type, help, samples }) => {
      const lines = samples.map(([labels, value]) => `pq_${name}${labels} ${value}\n`);
      return `# HELP pq_${name} ${help}\n# TYPE pq_${name} ${type}\n${lines.join('')}`;
    })
    .join('');
}

function metricsOf(service: NodeService): Metric[] {
  const stats = service.stats();
  const { version, problem, peers, memberVotes } = service.status();
  const { opinions } = stats;
  const decided = Object.entries(stats.proposalsDecided);
  return [
    gauge('build_info', 'The version of the node, as a label. Always 1.', 1, label('version', version)),
    gauge('ready', '1 if the node can take proposals, else 0.', Number(problem === null)),
    gauge('uptime_seconds', 'Time since the node started.', stats.uptimeMs / 1000),
    gauge('validators', 'Validators in the committee.', stats.validators),
    gauge('peers_connected', 'Other validators that this node is connected with.', peers.length),
    gauge('epoch', 'The current epoch.', stats.epoch),
    gauge('round', "The round of this node's newest block.", stats.round),
    gauge('commit_index', 'The newest commit that was executed.', stats.commitIndex),
    gauge(
      'certified_index',
      'The newest commit that is final. It follows the commit index closely.',
      stats.certifiedIndex,
    ),
    counter('blocks_accepted_total', 'Blocks that entered the DAG.', stats.blocksAccepted),
    counter('blocks_emitted_total', 'Blocks that this node made.', stats.blocksEmitted),
    {
      name: 'proposals_decided_total',
      type: 'counter',
      help: 'Proposals decided by the network.',
      samples: decided.map(([decision, count]) => [label('decision', decision.toLowerCase()), count]),
    },
    gauge('proposals_waiting', 'Proposals that wait for a place in a block.', stats.mempool),
    counter('equivocations_total', 'Validators caught signing two blocks of one round.', stats.equivocations),
    {
      name: 'opinions_total',
      type: 'counter',
      help: "Opinions asked of this node's models. In a late or failed one, at least one record was not judged.",
      samples: (['scored', 'late', 'failed'] as const).map((result) => [label('result', result), opinions[result]]),
    },
    {
      name: 'member_votes_total',
      type: 'counter',
      help: 'Votes of the members compared with the decisions, for one proposal of each block.',
      samples: memberVotes.flatMap((votes) =>
        (['agreed', 'disagreed', 'abstained'] as const).map(
          (result): Sample => [labels({ validator: votes.validator, result }), votes[result]],
        ),
      ),
    },
    {
      name: 'member_brier_score',
      type: 'gauge',
      help: 'Brier score of the votes on proposals that were labelled here: 0 is perfect, 0.25 is what a coin gets.',
      samples: memberVotes.flatMap(({ validator, brier }): Sample[] =>
        brier === null ? [] : [[label('validator', validator), brier]],
      ),
    },
    counter('model_restarts_total', 'Model processes started in place of one that died.', opinions.restarts),
    {
      name: 'cpu_seconds_total',
      type: 'counter',
      help: 'Processor time of the node and of its models.',
      samples: [
        [label('part', 'node'), stats.cpuMs / 1000],
        [label('part', 'models'), stats.aiCpuMs / 1000],
      ],
    },
    gauge('resident_memory_bytes', 'Memory of the node process.', stats.rssBytes),
    {
      name: 'network_bytes_total',
      type: 'counter',
      help: 'Bytes exchanged with validators and QZMQ clients.',
      samples: [
        [label('direction', 'in'), stats.bytesIn],
        [label('direction', 'out'), stats.bytesOut],
      ],
    },
    gauge('api_waiting_calls', 'Calls of the API that wait for a decision.', service.waitingCalls),
  ];
}

function gauge(name: string, help: string, value: number, labels = ''): Metric {
  return { name, type: 'gauge', help, samples: [[labels, value]] };
}

function counter(name: string, help: string, value: number): Metric {
  return { name, type: 'counter', help, samples: [['', value]] };
}

function label(name: string, value: string): string {
  return labels({ [name]: value });
}

function labels(values: Readonly<Record<string, string>>): string {
  const pairs = Object.entries(values).map(([name, value]) => `${name}=${JSON.stringify(value)}`);
  return `{${pairs.join()}}`;
}
