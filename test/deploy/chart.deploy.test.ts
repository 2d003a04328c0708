import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, type TestContext, test } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { NAMESPACE, startCluster } from './cluster.ts';
import { POLL, ROOT, run } from './processes.ts';
import { installed } from './programs.ts';

const LEAST = { image: 'photon-quasar', passwordSecret: 'password' };
const MOST = {
  ...LEAST,
  name: 'Bank: "A" & Co',
  stake: 10_000_000,
  address: '[2001:db8::1]:443',
  listenHost: '[::]',
  clientsSecret: 'clients',
  imagePullSecrets: [{ name: 'registry' }],
  tls: { secret: 'tls', clientCertificates: true },
  settings: { retain: 'all', thresholds: { loan: { approveBelow: 0.1, rejectAbove: 0.4 } } },
  modelsVolume: { persistentVolumeClaim: { claimName: 'models' } },
  storage: { className: 'fast' },
  signer: { enabled: true, secret: 'pin', key: 'pkcs11:token=bank;object=a', module: '/vendor.so', image: 'vendor' },
  peerService: { type: 'LoadBalancer', annotations: { 'example.org/internal': 'true' } },
  networkPolicy: { enabled: true, peer: [{ ipBlock: { cidr: '192.0.2.0/24' } }] },
  podAnnotations: { 'example.org/team': 'risk' },
  nodeSelector: { zone: 'a' },
  tolerations: [{ operator: 'Exists' }],
};
const REMOTE_SIGNER = { ...LEAST, signer: { address: 'tls:hsm.example:7000', tlsSecret: 'signer-tls' } };

function render(context: TestContext, values: object): Promise<string> {
  const args = ['template', 'alice', 'deploy/chart', '--namespace', NAMESPACE, '--values=-'];
  return run(installed(context, 'helm', 'kubernetes'), args, JSON.stringify(values));
}

test('Kubernetes accepts the chart at the level restricted, and uninstalling keeps the volumes', {
  timeout: 300_000,
}, async (context) => {
  const cluster = await startCluster(context);
  const apply = (manifests: string) => cluster.kubectl('apply --dry-run=server --validate=strict -f -', manifests);
  for (const values of [LEAST, MOST, REMOTE_SIGNER, { image: 'photon-quasar', trial: true }]) {
    await apply(await render(context, values));
  }
  const privileged = (await render(context, LEAST)).replaceAll('Escalation: false', 'Escalation: true');
  await expect(apply(privileged)).rejects.toThrow('violate PodSecurity "restricted');

  const install = () => cluster.helm('install', 'alice', 'deploy/chart', '--set-json', JSON.stringify(MOST));
  await install();
  await expect.poll(() => cluster.list('pods'), { ...POLL, interval: 1000 }).toHaveLength(1);
  const [policy] = await cluster.list('networkpolicies');
  expect(policy.spec.ingress).toMatchObject([{ from: MOST.networkPolicy.peer, ports: [{ port: 'peer' }] }]);
  expect(await cluster.list('services')).toMatchObject([
    { spec: expect.not.objectContaining({ publishNotReadyAddresses: true }) },
    { spec: { publishNotReadyAddresses: true, ports: [{ name: 'peer' }] } },
  ]);

  const claims = await cluster.list('persistentvolumeclaims');
  expect(claims.map(({ spec }) => spec.accessModes)).toEqual([['ReadWriteOncePod'], ['ReadWriteOncePod']]);
  await cluster.helm('uninstall', 'alice');
  expect(await cluster.list('persistentvolumeclaims')).toEqual(claims);
  await install();
});

test.for([
  [{ replicas: 2 }, 'replicas'],
  [{ image: '' }, 'Set image'],
  [{ passwordSecret: '' }, 'Set passwordSecret'],
  [{ home: '../elsewhere' }, 'home'],
  [{ address: 'alice.example' }, 'address'],
  [{ storage: { accessMode: 'ReadWriteMany' } }, 'accessMode'],
  [{ settings: { clientAuth: 'auto' } }, 'The chart sets clientAuth itself'],
  [{ tls: { clientCertificates: true } }, 'needs tls.secret'],
  [{ signer: { enabled: true } }, 'needs signer.secret'],
  [{ signer: { key: 'pkcs11:token=bank' } }, 'need signer.enabled'],
  [{ signer: { ...REMOTE_SIGNER.signer, enabled: true } }, 'not both'],
  [{ trial: true, address: 'alice.example:5001' }, 'A trial network takes no'],
])('the chart refuses the values %j', async ([values, message], context) => {
  await expect(render(context, { ...LEAST, ...values })).rejects.toThrow(message);
});

test('the chart gives the rules of alerts.yaml to the Prometheus Operator', async (context) => {
  const monitoring = { rules: true, podMonitor: true, guideUrl: 'https://wiki.example/pq' };
  const objects = parseAllDocuments(await render(context, { ...LEAST, monitoring })).map((each) => each.toJS());
  const specOf = (wanted: string) => objects.find(({ kind }) => kind === wanted).spec;
  const rules = readFileSync(join(ROOT, 'deploy/chart/alerts.yaml'), 'utf8');
  expect(specOf('PrometheusRule')).toEqual(parse(rules.replaceAll('docs/operate.md', monitoring.guideUrl)));
  expect(specOf('StatefulSet').template.metadata.labels).toMatchObject(specOf('PodMonitor').selector.matchLabels);
});
