/** A Kubernetes control plane on loopback. It has no nodes, so it stores pods and runs none. */
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, type TestContext } from 'vitest';
import { freePorts } from '../../src/devnet/ports.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { POLL, run, start } from './processes.ts';
import { installed } from './programs.ts';

export const NAMESPACE = 'bank';
const PROGRAMS = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kubectl', 'helm'];

export type Cluster = Awaited<ReturnType<typeof startCluster>>;

/** Starts a cluster whose namespace enforces the Pod Security level `restricted`. It ends with the test. */
export async function startCluster(context: TestContext) {
  const [etcd, server, controllers, kubectlProgram, helm] = PROGRAMS.map((name) =>
    installed(context, name, 'kubernetes'),
  );
  const folder = temporaryDirectory();
  const file = (name: string, text: string) => {
    writeFileSync(join(folder, name), text, { mode: 0o600 });
    return join(folder, name);
  };
  const [port, ...etcdPorts] = await freePorts(3);
  const [store, storePeer] = etcdPorts.map((each) => `http://127.0.0.1:${each}`);
  start(etcd, [
    `--data-dir=${folder}/etcd`,
    `--listen-client-urls=${store}`,
    `--advertise-client-urls=${store}`,
    `--listen-peer-urls=${storePeer}`,
    `--initial-advertise-peer-urls=${storePeer}`,
    `--initial-cluster=default=${storePeer}`,
  ]);

  const token = randomUUID();
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const key = file('accounts.key', privateKey.export({ type: 'sec1', format: 'pem' }));
  const certificate = join(folder, 'apiserver.crt');
  start(server, [
    `--etcd-servers=${store}`,
    '--bind-address=127.0.0.1',
    '--advertise-address=127.0.0.1',
    `--secure-port=${port}`,
    '--endpoint-reconciler-type=none',
    `--cert-dir=${folder}`,
    `--token-auth-file=${file('tokens.csv', `${token},admin,admin,system:masters\n`)}`,
    '--authorization-mode=RBAC',
    '--service-cluster-ip-range=10.0.0.0/24',
    '--service-account-issuer=https://localhost',
    `--service-account-key-file=${key}`,
    `--service-account-signing-key-file=${key}`,
  ]);
  const config = {
    clusters: [
      { name: 'test', cluster: { server: `https://127.0.0.1:${port}`, 'certificate-authority': certificate } },
    ],
    users: [{ name: 'test', user: { token } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test', namespace: NAMESPACE } }],
    'current-context': 'test',
  };
  const kubeconfig = `--kubeconfig=${file('kubeconfig', JSON.stringify({ apiVersion: 'v1', kind: 'Config', ...config }))}`;
  const kubectl = (args: string, input?: string) =>
    run(kubectlProgram, [kubeconfig, `--cache-dir=${folder}/cache`, '--warnings-as-errors', ...args.split(' ')], input);
  await expect.poll(() => kubectl('get --raw /readyz'), { ...POLL, interval: 1000 }).toBe('ok');

  start(controllers, [
    kubeconfig,
    '--secure-port=0',
    '--leader-elect=false',
    '--controllers=statefulset,serviceaccount,root-ca-cert-publisher,disruption',
    `--root-ca-file=${certificate}`,
  ]);
  const create = (kind: string, metadata: object, rest = {}) =>
    kubectl('create -f -', JSON.stringify({ apiVersion: 'v1', kind, metadata, ...rest }));
  const labels = {
    'pod-security.kubernetes.io/enforce': 'restricted',
    'pod-security.kubernetes.io/warn': 'restricted',
  };
  await create('Namespace', { name: NAMESPACE, labels });
  return {
    port,
    kubectl,
    create,
    helm: (...args: string[]) => run(helm, [kubeconfig, ...args]),
    /** The objects of one or more kinds, such as `pods,services`. */
    list: async (kinds: string) => JSON.parse(await kubectl(`get ${kinds} -o json`)).items,
  };
}
