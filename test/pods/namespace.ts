/** A namespace of its own in an operator's cluster, at the Pod Security level `restricted`. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { installed } from '../deploy/programs.ts';

/** The limit of each command and each wait. It leaves time to pull an image, or to emulate a node. */
const WAIT_MS = 900_000;
const POLL_MS = 5000;
const SILENCE_MS = 120_000;
/** The kubelet gives these reasons for a container that waiting will not start. */
const HOPELESS = ['ErrImageNeverPull', 'ImagePullBackOff', 'InvalidImageName', 'CrashLoopBackOff'];
/** Helm's variables would override the named kubeconfig. */
const ENVIRONMENT = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('HELM_KUBE')));

export const say = (line) => console.log(`${Math.round(process.uptime())} s: ${line}`);

export class Namespace {
  name = `pq-test-${randomBytes(4).toString('hex')}`;
  /** Holds the operator's files. */
  folder;
  #options;
  #signal;
  #children = [];
  #programs = {};

  static async create(options, interruption) {
    const namespace = new Namespace();
    namespace.#options = options;
    for (const name of ['kubectl', 'helm'])
      namespace.#programs[name] = installed({ skip: assert.fail }, name, 'kubernetes');
    const metadata = { name: namespace.name, labels: { 'pod-security.kubernetes.io/enforce': 'restricted' } };
    const creating = namespace.#tool('kubectl', ['create', '--request-timeout=30s', '-f', '-']);
    await outputOf(creating, JSON.stringify({ apiVersion: 'v1', kind: 'Namespace', metadata }));
    say(`Created the namespace ${namespace.name}.`);
    namespace.#signal = interruption;
    namespace.folder = mkdtempSync(join(tmpdir(), 'pq-pods-'));
    return namespace;
  }

  /** `words` is split at its spaces, and `more` is not. */
  kubectl(words, ...more) {
    return outputOf(this.#tool('kubectl', [...words.split(' '), ...more]));
  }

  helm(verb, release, values) {
    const { image, values: file } = this.#options;
    const own = file === undefined ? [] : ['--values', file];
    const args = [verb, release, 'deploy/chart', '--values=-', ...own, '--set-string', `image=${image}`];
    return outputOf(this.#tool('helm', args), JSON.stringify(values));
  }

  /** Runs this clone's `pq` in the folder. */
  pq(words) {
    return outputOf(this.#start(join(import.meta.dirname, '../../pq'), words.split(' '), this.folder));
  }

  write(name, content) {
    writeFileSync(join(this.folder, name), content);
    return join(this.folder, name);
  }

  async pods() {
    return JSON.parse(await this.kubectl('get pods -o json')).items;
  }

  async restarted() {
    return (await this.#containers()).filter(({ restartCount }) => restartCount > 0).map(({ name }) => name);
  }

  /** Repeats `attempt` until it does not throw. */
  async until(attempt) {
    const deadlineMs = performance.now() + WAIT_MS;
    let spokeMs = performance.now();
    for (;;) {
      try {
        return await attempt();
      } catch (error) {
        if (performance.now() > deadlineMs) throw error;
        if (performance.now() > spokeMs + SILENCE_MS) {
          say(`Still waiting: ${error.message.trim()}\n${await this.kubectl('get pods,pvc')}`);
          spokeMs = performance.now();
        }
      }
      for (const { name, state } of await this.#containers())
        assert(!HOPELESS.includes(state.waiting?.reason), `${name} cannot start: ${state.waiting?.message}`);
      await delay(POLL_MS, undefined, { signal: this.#signal });
    }
  }

  /** Waits until a validator's newest pod is ready, and returns a local address of its API. */
  async reach(id) {
    await this.until(async () => {
      const { metadata, status } = JSON.parse(await this.kubectl(`get statefulset ${id} -o json`));
      const isUpdated = status.observedGeneration === metadata.generation && status.updatedReplicas === 1;
      assert(isUpdated, `The pod of ${id} was not made.`);
      await this.kubectl(`wait --for=condition=Ready --timeout=20s pod/${id}-0`);
    });
    const forward = this.#tool('kubectl', ['port-forward', '--address=127.0.0.1', `service/${id}-api`, ':8080']);
    forward.stderr.resume();
    const [output] = await Promise.race([once(forward.stdout, 'data'), once(forward, 'close')]);
    const [address] = /127\.0\.0\.1:\d+/.exec(output) ?? assert.fail(`kubectl cannot forward a port of ${id}.`);
    return `http://${address}`;
  }

  /** Returns the exit code of each container. One that ignores SIGTERM is killed, and has 137. */
  async deletePod(name) {
    const format = 'jsonpath={.type} {.object.status}{"\\n"}';
    const watch = this.#tool('kubectl', ['get', 'pod', name, '--watch', '--output-watch-events', '-o', format]);
    for await (const line of createInterface({ input: watch.stdout })) {
      const [, event, status] = /(\S+) (.*)/.exec(line);
      if (event === 'ADDED') await this.kubectl(`delete pod ${name} --wait=false`);
      if (event !== 'DELETED') continue;
      const ended = containersOf(JSON.parse(status));
      return Object.fromEntries(ended.map((container) => [container.name, container.state.terminated?.exitCode]));
    }
    assert.fail(`The pod ${name} was not deleted.`);
  }

  /** Prints the causes of a failure, which would be deleted with the namespace. */
  async describe() {
    const logs = 'logs -l app.kubernetes.io/name=photon-quasar --all-containers --prefix --ignore-errors --tail=15';
    for (const words of ['get pods,pvc', 'events', logs])
      console.error((await this.kubectl(words).catch(String)).replace(/^(.{400}).+/gm, '$1…'));
  }

  async [Symbol.asyncDispose]() {
    for (const child of this.#children) child.kill();
    rmSync(this.folder, { recursive: true });
    this.#signal = undefined;
    say(`Deleting the namespace ${this.name}.`);
    await this.kubectl(`delete namespace ${this.name}`);
  }

  async #containers() {
    return (await this.pods()).flatMap(({ status }) => containersOf(status));
  }

  #tool(name, args) {
    const target = [`--kubeconfig=${this.#options.kubeconfig}`, `--namespace=${this.name}`];
    return this.#start(this.#programs[name], [...target, ...args]);
  }

  #start(program, args, cwd) {
    this.#signal?.throwIfAborted();
    const child = spawn(program, args, { cwd, env: ENVIRONMENT, signal: this.#signal, timeout: WAIT_MS });
    // An interruption also ends the children that nobody awaits.
    child.on('error', () => undefined);
    this.#children.push(child);
    return child;
  }
}

function containersOf({ initContainerStatuses = [], containerStatuses = [] }) {
  return [...initContainerStatuses, ...containerStatuses];
}

async function outputOf(child, input = '') {
  // A program may end before it reads its input.
  child.stdin.on('error', () => undefined).end(input);
  const [output, errors, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')]);
  assert(code === 0, `${child.spawnargs.join(' ')} failed: ${errors}`);
  return output;
}
