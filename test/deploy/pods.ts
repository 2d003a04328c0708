/**
 * Does a part of the kubelet's work: makes a pod's volumes as folders, and runs its containers in the image, in their order.
 * All pods share this machine's loopback, so each port of each pod is replaced by a free one.
 */
import { chmodSync, chownSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { freePorts } from '../../src/devnet/ports.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { type Cluster, NAMESPACE } from './cluster.ts';
import type { Image } from './image.ts';
import { POLL } from './processes.ts';

/** Waits until the cluster has `count` pods, and returns them in the order of their names. */
export async function podsOf(cluster: Cluster, image: Image, count: number) {
  await expect.poll(() => cluster.list('pods'), { ...POLL, interval: 1000 }).toHaveLength(count);
  const pods = await cluster.list('pods');
  const free = await freePorts(pods.flatMap(({ spec }) => spec.containers[0].ports).length);
  for (const { spec } of pods) for (const port of spec.containers[0].ports) port.local = free.pop();

  const addresses = new Map<string, string>();
  for (const { metadata, spec } of await cluster.list('services')) {
    const selected = pods.filter((pod) =>
      Object.entries(spec.selector).every(([label, value]) => pod.metadata.labels[label] === value),
    );
    expect(selected, metadata.name).toHaveLength(1);
    const [{ port, targetPort }] = spec.ports;
    addresses.set(`${metadata.name}.${NAMESPACE}.svc:${port}`, addressOf(selected[0], targetPort));
  }
  const all = pods.map((pod) => new Pod(cluster, image, pod, addresses));
  const sync = async () => {
    const objects = await cluster.list('configmaps,secrets');
    for (const pod of all) pod.sync(objects);
  };
  await sync();
  return { pods: all, sync };
}

function addressOf(pod, port: string | number): string {
  const { local } = pod.spec.containers[0].ports.find(({ name, containerPort }) =>
    [name, containerPort].includes(port),
  );
  return `127.0.0.1:${local}`;
}

class Pod {
  readonly #cluster: Cluster;
  readonly #image: Image;
  readonly #pod;
  readonly #addresses: ReadonlyMap<string, string>;
  readonly #folder = temporaryDirectory();
  /** The containers that were started last, by name. */
  readonly containers = {};

  constructor(cluster: Cluster, image: Image, pod, addresses: ReadonlyMap<string, string>) {
    [this.#cluster, this.#image, this.#pod, this.#addresses] = [cluster, image, pod, addresses];
    for (const { name } of pod.spec.volumes) {
      mkdirSync(this.volume(name));
      chownSync(this.volume(name), 0, pod.spec.securityContext.fsGroup);
      chmodSync(this.volume(name), 0o2775);
    }
  }

  volume(name: string): string {
    return join(this.#folder, name);
  }

  address(port: string): string {
    return addressOf(this.#pod, port);
  }

  /** Writes the files of ConfigMaps and Secrets into the volumes. */
  sync(objects): void {
    const dataOf = (kind, name) =>
      objects.find((each) => each.kind === kind && each.metadata.name === name)?.data ?? {};
    for (const { name, configMap, secret, projected } of this.#pod.spec.volumes) {
      for (const source of [configMap, ...(projected?.sources ?? []).map((each) => each.configMap)].filter(Boolean)) {
        for (const [file, text] of Object.entries(dataOf('ConfigMap', source.name)))
          this.#write(name, file, this.#local(text), (configMap ?? projected).defaultMode);
      }
      for (const [file, base64] of Object.entries(dataOf('Secret', secret?.secretName)))
        this.#write(name, file, Buffer.from(base64, 'base64'), secret.defaultMode);
    }
  }

  /** Resolves when the validator's container has been started. */
  async start(): Promise<void> {
    const { volumes, serviceAccountName, initContainers, containers } = this.#pod.spec;
    for (const { name, projected } of volumes.filter((volume) => volume.projected)) {
      const { path } = projected.sources[0].serviceAccountToken;
      this.#write(name, path, await this.#cluster.kubectl(`create token ${serviceAccountName}`), projected.defaultMode);
    }
    for (const container of [...initContainers, ...containers]) {
      const started = await this.#image.start(
        this.#optionsOf(container, [...container.command, ...(container.args ?? [])]),
      );
      this.containers[container.name] = started;
      if (container.restartPolicy === 'Always') {
        const probe = this.#optionsOf(container, container.startupProbe.exec.command);
        await expect.poll(() => this.#image.run(probe), { ...POLL, interval: 1000 }).toBe('');
      } else if (initContainers.includes(container)) expect(await started.exited, started.output).toBe(0);
    }
  }

  async kill(): Promise<void> {
    for (const container of Object.values(this.containers)) await container.kill();
  }

  /** Runs a command as `kubectl exec` does. */
  exec(...command: string[]): Promise<string> {
    return this.#image.run(this.#optionsOf(this.#pod.spec.containers[0], command));
  }

  /** The HTTP status of one of the validator's probes, such as `readinessProbe`. */
  async probe(name: string): Promise<number> {
    const { path, port } = this.#pod.spec.containers[0][name].httpGet;
    return (await fetch(`http://${this.address(port)}${path}`)).status;
  }

  #optionsOf({ env = [], volumeMounts }, command: readonly string[]) {
    const { runAsUser, runAsGroup } = this.#pod.spec.securityContext;
    return {
      command: command.map((word) => this.#local(word)),
      user: `${runAsUser}:${runAsGroup}`,
      env: {
        KUBERNETES_SERVICE_HOST: '127.0.0.1',
        KUBERNETES_SERVICE_PORT: `${this.#cluster.port}`,
        ...Object.fromEntries(env.map(({ name, value }) => [name, value])),
      },
      mounts: volumeMounts.map(
        ({ name, mountPath, readOnly }) => `${this.volume(name)}:${mountPath}:${readOnly ? 'ro' : 'rw'}`,
      ),
    };
  }

  #local(text: string): string {
    return text
      .replace(/0\.0\.0\.0:(\d+)/g, (_, port) => addressOf(this.#pod, Number(port)))
      .replace(/[\w.-]+\.svc:\d+/g, (service) => this.#addresses.get(service) ?? expect.unreachable(service));
  }

  #write(volume: string, file: string, content: string | Buffer, mode: number): void {
    const next = join(this.#folder, 'next');
    writeFileSync(next, content);
    chownSync(next, 0, this.#pod.spec.securityContext.fsGroup);
    chmodSync(next, mode);
    renameSync(next, join(this.volume(volume), file));
  }
}
