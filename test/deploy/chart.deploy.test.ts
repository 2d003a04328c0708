import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, type TestContext, test } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { NAMESPACE, startCluster } from './cluster.ts';
import { POLL, ROOT, run } from './processes.ts';
import { installed } from './programs.ts';

const LEAST = { image: 'photon-quasar', passwordSecret: 'password', plainHttp: true };
const MOST = {
  ...LEAST,
  name: 'Bank: "A" & Co',
  stake: 10_000_000,
  address: '[2001:db8::1]:443',
  listenHost: '[::]',
  clientsSecret: 'clients',
  imagePullPolicy: 'Never',
  imagePullSecrets: [{ name: 'registry' }],
  plainHttp: false,
  tls: { secret: 'tls', clientCertificates: true },
  settings: { retain: 'all', traces: true, thresholds: { loan: { approveBelow: 0.1, rejectAbove: 0.4 } } },
  policyVolume: { configMap: { name: 'policy' } },
  modelsVolume: { persistentVolumeClaim: { claimName: 'models' } },
  storage: { className: 'fast' },
  signer: { enabled: true, secret: 'pin', key: 'pkcs11:token=bank;object=a', module: '/vendor.so', image: 'vendor' },
  peerService: {
    type: 'LoadBalancer',
    annotations: { 'example.org/internal': 'true' },
    loadBalancerSourceRanges: ['192.0.2.0/24'],
  },
  env: [{ name: 'PQ_LLM_KEY', valueFrom: { secretKeyRef: { name: 'llm', key: 'key' } } }],
  volumes: [{ name: 'roots', configMap: { name: 'roots' } }],
  volumeMounts: [{ name: 'roots', mountPath: '/roots' }],
  serviceAccountName: 'default',
  podSecurityContext: { runAsUser: null, runAsGroup: null, fsGroup: null },
  podLabels: { team: 'risk' },
  networkPolicy: { enabled: true, peer: [{ ipBlock: { cidr: '192.0.2.0/24' } }] },
  podAnnotations: { 'example.org/team': 'risk' },
  nodeSelector: { zone: 'a' },
  tolerations: [{ operator: 'Exists' }],
};
const REMOTE_SIGNER = { ...LEAST, signer: { address: 'tls:hsm.example:7000', tlsSecret: 'signer-tls' } };
const PLUGIN_SIGNER = {
  ...LEAST,
  volumes: [{ name: 'plugin', configMap: { name: 'plugin' } }],
  signer: {
    enabled: true,
    plugin: '/plugin/kms.mjs',
    unusedKey: true,
    env: [{ name: 'REGION', value: 'north' }],
    volumeMounts: [{ name: 'plugin', mountPath: '/plugin' }],
  },
};

function render(context: TestContext, values: object, ...more: string[]): Promise<string> {
  const args = ['template', 'alice', 'deploy/chart', '--namespace', NAMESPACE, '--values=-', ...more];
  return run(installed(context, 'helm', 'kubernetes'), args, JSON.stringify(values));
}

test('Kubernetes accepts the chart at the level restricted, and uninstalling keeps the volumes', async (context) => {
  const cluster = await startCluster(context);
  const apply = (manifests: string) => cluster.kubectl('apply --dry-run=server --validate=strict -f -', manifests);
  for (const values of [LEAST, MOST, REMOTE_SIGNER, PLUGIN_SIGNER, { image: 'photon-quasar', trial: true }]) {
    await apply(await render(context, values));
  }
  const privileged = (await render(context, LEAST)).replaceAll('Escalation: false', 'Escalation: true');
  await expect(apply(privileged)).rejects.toThrow('violate PodSecurity "restricted');

  const install = () => cluster.helm('install', 'alice', 'deploy/chart', '--set-json', JSON.stringify(MOST));
  await install();
  await expect.poll(() => cluster.list('pods'), { ...POLL, interval: 1000 }).toHaveLength(1);
  const [{ metadata, spec }] = await cluster.list('pods');
  expect(metadata.labels).toMatchObject(MOST.podLabels);
  for (const container of [...spec.initContainers, ...spec.containers]) expect(container.imagePullPolicy).toBe('Never');
  expect(await render(context, LEAST)).not.toContain('imagePullPolicy');
  expect(spec.containers).toMatchObject([{ env: MOST.env, volumeMounts: expect.arrayContaining(MOST.volumeMounts) }]);
  expect(Object.keys(spec.securityContext)).toEqual(['fsGroupChangePolicy', 'runAsNonRoot', 'seccompProfile']);
  const [policy] = await cluster.list('networkpolicies');
  expect(policy.spec.ingress).toMatchObject([{ from: MOST.networkPolicy.peer, ports: [{ port: 'peer' }] }]);
  expect(await cluster.list('services')).toMatchObject([
    { spec: { publishNotReadyAddresses: true, ports: [{ name: 'api' }] } },
    {
      spec: {
        publishNotReadyAddresses: true,
        ports: [{ name: 'peer' }],
        externalTrafficPolicy: 'Local',
        loadBalancerSourceRanges: ['192.0.2.0/24'],
      },
    },
  ]);

  const claims = await cluster.list('persistentvolumeclaims');
  expect(claims.map(({ spec }) => spec.accessModes)).toEqual([['ReadWriteOncePod'], ['ReadWriteOncePod']]);
  await cluster.helm('uninstall', 'alice');
  expect(await cluster.list('persistentvolumeclaims')).toEqual(claims);
  await install();

  // The pods have no kubelet, so the test reports them as ready.
  await cluster.helm(
    'install',
    'trial',
    'deploy/chart',
    '--set',
    'image=photon-quasar,trial=true,disruptionBudget=true',
  );
  const trial = () => cluster.list('pods -l photon-quasar/network=trial-genesis');
  await expect.poll(trial, { ...POLL, interval: 1000 }).toHaveLength(4);
  const pods = await trial();
  const [{ podAffinityTerm }] = pods[0].spec.affinity.podAntiAffinity.preferredDuringSchedulingIgnoredDuringExecution;
  expect(pods[1].metadata.labels).toMatchObject(podAffinityTerm.labelSelector.matchLabels);
  const names = pods.map((pod) => pod.metadata.name);
  const report = (name: string, status: string) =>
    cluster.kubectl(
      `patch pod ${name} --subresource=status -p ${JSON.stringify({ status: { phase: 'Running', conditions: [{ type: 'Ready', status }] } })}`,
    );
  for (const name of names) await report(name, 'True');
  await expect
    .poll(() => cluster.list('pdb'), { ...POLL, interval: 1000 })
    .toMatchObject([{ status: { disruptionsAllowed: 1 } }]);
  const evict = (name: string) =>
    cluster.kubectl(
      `create --raw /api/v1/namespaces/${NAMESPACE}/pods/${name}/eviction -f -`,
      JSON.stringify({ apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } }),
    );
  // An evicted validator has no pod for a moment. The test makes that last.
  await cluster.kubectl(`scale statefulset ${names[0].replace(/-0$/, '')} --replicas=0`);
  await expect
    .poll(() => cluster.list('pdb'), { ...POLL, interval: 1000 })
    .toMatchObject([{ status: { expectedPods: 3 } }]);
  await expect(evict(names[1])).rejects.toThrow('disruption budget');
  await report(names[1], 'False');
  await evict(names[1]);
});

test('Helm keeps the disruption budget as large as the network', async (context) => {
  const cluster = await startCluster(context);
  const release = (name, values = {}) =>
    cluster.helm('upgrade', '--install', name, 'deploy/chart', '--set-json', JSON.stringify({ ...LEAST, ...values }));
  const budgets = async () => (await cluster.list('pdb')).map(({ spec }) => [spec.minAvailable, spec.maxUnavailable]);
  expect(await release('alice', { disruptionBudget: true })).toContain('can evict a second validator');
  expect(await budgets()).toEqual([[undefined, 1]]);
  await release('bob');
  for (const disruptionBudget of [2, true])
    await expect(release('bob', { disruptionBudget })).rejects.toThrow('budget alice already');
  await expect(release('alice', { disruptionBudget: 1 })).rejects.toThrow('disruptionBudget=2 in the release alice');
  expect(await release('alice', { disruptionBudget: 2 })).not.toContain('Warning');
  expect(await budgets()).toEqual([[1, undefined]]);

  await expect(release('carol')).rejects.toThrow('disruptionBudget=3 in the release alice');
  await expect(release('bob', { disruptionBudget: true })).rejects.toThrow('budget alice already');
  await release('bob');
  await release('stranger', { genesisConfigMap: 'another' });
  await expect(release('stranger', { genesisConfigMap: 'genesis' })).rejects.toThrow('disruptionBudget=3');
  await cluster.kubectl('delete statefulset stranger');
  await expect(release('stranger', { genesisConfigMap: 'genesis' })).rejects.toThrow('disruptionBudget=3');
  await release('alice', { disruptionBudget: 3 });
  await release('carol');
  expect(await budgets()).toEqual([[2, undefined]]);

  await release('alice', { disruptionBudget: false });
  await release('bob', { disruptionBudget: 3 });
  expect(await budgets()).toEqual([[2, undefined]]);

  await release('erin', { genesisConfigMap: 'trial-genesis' });
  await release('trial', { trial: true, disruptionBudget: true });
  expect(await budgets()).toEqual([
    [2, undefined],
    [4, undefined],
  ]);
});

test("only the signer's container gets the plug-in and its variables", async (context) => {
  const objects = parseAllDocuments(await render(context, PLUGIN_SIGNER)).map((each) => each.toJS());
  const { initContainers, containers } = objects.find(({ kind }) => kind === 'StatefulSet').spec.template.spec;
  const [signer, ...others] = [...initContainers, ...containers];
  expect([...signer.command, ...signer.args]).toEqual([
    'sh',
    '/chart/signer.sh',
    '--unused-key',
    '--plugin=/plugin/kms.mjs',
  ]);
  expect(signer).toMatchObject({
    env: PLUGIN_SIGNER.signer.env,
    volumeMounts: expect.arrayContaining(PLUGIN_SIGNER.signer.volumeMounts),
  });
  expect(JSON.stringify(others)).not.toMatch(/REGION|plugin/);
});

test('before Kubernetes 1.32, a new release needs the access mode ReadWriteOnce', async (context) => {
  const old = '--kube-version=v1.31.9-eks-1';
  await expect(render(context, LEAST, old)).rejects.toThrow('storage.accessMode=ReadWriteOnce');
  expect(await render(context, { ...LEAST, storage: { accessMode: 'ReadWriteOnce' } }, old)).toContain(
    '[ReadWriteOnce]',
  );
  for (const options of [[old, '--is-upgrade'], ['--kube-version=v1.32.0-gke.1']])
    expect(await render(context, LEAST, ...options)).toContain('[ReadWriteOncePod]');
});

test.for([
  [{ replicas: 2 }, 'replicas'],
  [{ image: '' }, 'Set image'],
  [{ passwordSecret: '' }, 'Set passwordSecret'],
  [{ home: '../elsewhere' }, 'home'],
  [{ disruptionBudget: 0 }, 'disruptionBudget'],
  [{ trial: true, disruptionBudget: 3 }, 'disruptionBudget=4'],
  [{ address: 'alice.example' }, 'address'],
  [{ storage: { accessMode: 'ReadWriteMany' } }, 'accessMode'],
  [{ settings: { plainHttp: true } }, 'The chart sets plainHttp itself'],
  [{ plainHttp: false }, 'set tls.secret'],
  [{ tls: { clientCertificates: true } }, 'needs tls.secret'],
  [{ signer: { enabled: true } }, 'needs signer.secret'],
  [{ signer: { key: 'pkcs11:token=bank' } }, 'need signer.enabled'],
  [{ signer: { ...REMOTE_SIGNER.signer, enabled: true } }, 'not both'],
  [{ signer: { enabled: true, plugin: '/kms.mjs', key: 'pkcs11:token=bank' } }, 'not both'],
  [{ signer: { enabled: true, secret: 'password', unusedKey: true } }, 'needs signer.key or signer.plugin'],
  [{ apiService: { loadBalancerSourceRanges: ['192.0.2.0/24'] } }, 'needs the type LoadBalancer'],
  [{ trial: true, address: 'alice.example:5001' }, 'A trial network takes no'],
])('the chart refuses the values %j', async ([values, message], context) => {
  await expect(render(context, { ...LEAST, ...values })).rejects.toThrow(message);
});

test('the chart gives the rules of alerts.yaml to the Prometheus Operator', async (context) => {
  const monitoring = { rules: true, podMonitor: true, guideUrl: 'https://wiki.example/pq' };
  const objects = parseAllDocuments(await render(context, { ...LEAST, monitoring })).map((each) => each.toJS());
  const specOf = (wanted: string) => objects.find(({ kind }) => kind === wanted).spec;
  const rules = readFileSync(join(ROOT, 'deploy/chart/alerts.yaml'), 'utf8');
  const linked = rules.replaceAll('docs/operate.md', monitoring.guideUrl).replaceAll('docs/', 'https://wiki.example/');
  expect(specOf('PrometheusRule')).toEqual(parse(linked));
  expect(specOf('StatefulSet').template.metadata.labels).toMatchObject(specOf('PodMonitor').selector.matchLabels);
});

test('the commands of deploy.md move a policy from a ConfigMap to a claim', async (context) => {
  const cluster = await startCluster(context);
  await cluster.helm('install', 'alice', 'deploy/chart', '--set-json', JSON.stringify(LEAST));
  const commands = readFileSync(join(ROOT, 'docs/deploy.md'), 'utf8').match(/(?<=^\$ helm ).*policyVolume.*/gm);
  for (const command of commands) await cluster.helm(...command.split(' '));
  const [{ spec }] = await cluster.list('statefulsets');
  const policy = spec.template.spec.volumes.find(({ name }) => name === 'policy');
  expect(policy).toEqual({ name: 'policy', persistentVolumeClaim: { claimName: 'policy' } });
  expect(spec.template.spec.containers[0].image).toContain(LEAST.image);
});
