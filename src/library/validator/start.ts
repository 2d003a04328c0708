/** The one way to start a validator. `pq start`, `pq node` and `startNode` only gather its configuration. */

import { existsSync, readFileSync, statSync } from 'node:fs';
import { basename } from 'node:path';
import { isAsked } from '../../agent/modules.ts';
import { checkPolicy } from '../../agent/records/policy-check.ts';
import { readSchemas } from '../../agent/records/schema.ts';
import { misspeltThresholds } from '../../agent/thresholds.ts';
import { readWindowSets } from '../../agent/windows/window-set.ts';
import { Access, type AccessOptions, openPortWarning } from '../../api/access/access.ts';
import { type MetricsPort, openMetrics } from '../../api/metrics.ts';
import { type Api, openApi } from '../../api/server.ts';
import type { TlsFiles } from '../../api/tls.ts';
import { parseSpecs } from '../../app/learning/model-spec.ts';
import { toHex } from '../../bytes.ts';
import type { StoredKeys } from '../../crypto/identity.ts';
import { watchExpiry } from '../../crypto/tls-files.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { PqError } from '../../errors.ts';
import { parseUserJson } from '../../json.ts';
import { closeInOrder } from '../../node/close-in-order.ts';
import { isDevnetSeed } from '../../node/devnet.ts';
import { checkHome } from '../../node/home/check-home.ts';
import { enterNetwork, initHome } from '../../node/home/home.ts';
import type { Log } from '../../node/log.ts';
import { type Node, type NodeOptions, startNode } from '../../node/node.ts';
import { openIdentity, waitForSigner } from '../../node/signer.ts';
import type { Genesis } from '../../protocol/committee/genesis.ts';
import { MAX_CHECKPOINT_BYTES } from '../../protocol/proofs/checkpoint.ts';
import { MAX_CHAIN_BYTES } from '../../protocol/proofs/epoch-chain.ts';
import { requireEndpoint } from '../../qzmq/endpoint.ts';
import { decodeText } from '../../text.ts';
import type { Agent } from '../agent.ts';
import { approvals } from '../approvals.ts';
import { openReviews } from '../review-models.ts';
import { openRules, rulesText, ruleWarnings } from '../rules.ts';
import { checkForests } from './forest-settings.ts';
import { historyOf, picked, requireLoopbackSettings, type Settings } from './settings.ts';
import { unworkableSettings } from './unworkable-settings.ts';

const FREE_LOOPBACK_PORT = { host: '127.0.0.1', port: 0 } as const;

export interface ValidatorConfig extends StoredKeys {
  readonly home: string;
  readonly genesis: Genesis;
  /** If `pq signer` does not answer, the start waits for it instead of failing. */
  readonly waitsForSigner?: boolean;
  readonly settings: Settings;
  /** Gets the models of the settings. The validator closes it when it stops, or does not start. */
  readonly agent: Agent;
  readonly log: Log;
  /** The token of the API, in place of the setting `apiTokenFile`. */
  readonly apiToken?: string | undefined;
  /** Further warnings for the status. */
  readonly doubts?: NodeOptions['doubts'];
  /** Faults and limits that a development network tries out. */
  readonly trial?: Pick<NodeOptions, 'clockOffsetMs' | 'learning'>;
}

export interface Validator {
  readonly node: Node;
  readonly api: Api | undefined;
  /** The slow models of reviews, by kind. */
  readonly reviewers: ReadonlyMap<string, Agent>;
  /** Resolves with the node's exit code when everything is closed. */
  readonly exited: Promise<0 | 1>;
  /** Lets waiting calls end, for five seconds at most, unless `drain` is false. Then it stops the node and closes everything. */
  stop(options?: { readonly drain?: boolean }): Promise<void>;
}

/** Opens API, models, keys, home and node. A failure leaves nothing running. */
export async function startValidator(config: ValidatorConfig): Promise<Validator> {
  const { home, genesis, seed, signerKey, settings, agent, log } = config;
  /** Everything that was opened, newest first. */
  const closers: (() => Promise<void> | void)[] = [() => agent.close()];
  const close = () =>
    closeInOrder(closers, (error) =>
      log({ level: 'warn', code: 'STOP_FAILED', message: `A part did not close: ${error}` }),
    );
  try {
    if (isDevnetSeed(seed)) requireLoopbackSettings(settings);
    const history = historyOf(settings);
    for (const message of checkForests(settings, genesis.application.decide))
      log({ level: 'warn', code: 'FOREST_NO_REVIEW', message });
    for (const message of unworkableSettings(settings, genesis))
      log({ level: 'warn', code: 'SETTINGS_UNWORKABLE', message });
    const access = new Access({ ...accessOptionsOf(home, settings, config.apiToken), log });
    closers.unshift(() => access.close());
    // The API comes first, so that a port in use is noticed before other work.
    const api = await openApiOf(config, access);
    closers.unshift(() => api?.close());
    const metrics = await openMetricsOf(config);
    closers.unshift(() => metrics?.close());
    await prepareAgent(config);
    const reviewers = new Map<string, Agent>();
    const review = await openReviews(settings, log, (models, kind) => {
      reviewers.set(kind, models);
      closers.unshift(() => models.close());
    });
    const identity = openIdentity({ seed, signerKey }, settings.signer, log, settings.signerTls);
    closers.unshift(() => identity.signing.close?.());
    const expiries = () => [...(api?.expiries() ?? []), ...(identity.signing.expiries?.() ?? [])];
    closers.unshift(watchExpiry(expiries, log));
    await (config.waitsForSigner === true ? waitForSigner(identity.signing, log) : identity.signing.check?.());
    const publicKey = toHex(identity.signing.publicKey);
    const joining = settings.joining === true && !genesis.validators.some((member) => member.publicKey === publicKey);
    if (isDevelopment(config) && !existsSync(homePaths(home).genesis)) await initHome(home, { genesis, seed, joining });
    else await enterNetwork(home, genesis);
    if (!isDevelopment(config)) {
      for (const { level, code, message } of await checkHome(home, 'start')) log({ level, code, message });
      access.openHomeToken();
    }

    const node = await startNode({
      ...{ home, genesis, identity, joining, history, agent, access, review, log },
      listen: settings.listen === undefined ? FREE_LOOPBACK_PORT : requireEndpoint(settings.listen),
      ...(settings.clientListen !== undefined && { clientListen: requireEndpoint(settings.clientListen) }),
      ...picked(settings, 'advertise', 'peers', 'forests'),
      ...(settings.epochs !== undefined && { epochs: readEpochs(settings.epochs) }),
      ...(settings.checkpoint !== undefined && { checkpoint: readCheckpoint(settings.checkpoint) }),
      local: { ...(settings.roundDelay !== undefined && { minRoundDelayMs: settings.roundDelay }) },
      doubts: config.doubts,
      ...config.trial,
      learning: { ...config.trial?.learning, ...picked(settings, 'privacy', 'plainGradients') },
    });
    closers.unshift(() => node.stop());
    api?.attach(node.service);
    metrics?.attach(node.service);
    node.service.metrics.watchDisk(homePaths(home).data);
    node.service.metrics.watchTls(expiries);
    const message = access.isQzmqClosed ? null : openPortWarning(home, requireEndpoint(node.clientAddress));
    if (message !== null) log({ level: 'warn', code: 'CLIENTS_OPEN', message });

    const exited = node.exited.then(async (code) => ((await close()) ? code : 1));
    const stop: Validator['stop'] = async ({ drain = true } = {}) => {
      if (drain) await node.drain();
      await node.stop();
      await exited;
    };
    return { node, api, reviewers, exited, stop };
  } catch (error) {
    await close();
    throw error;
  }
}

/** True for a validator of a development network: everybody knows its keys, and it has no keystore and no operator. */
function isDevelopment({ home, seed }: ValidatorConfig): boolean {
  return isDevnetSeed(seed) && !existsSync(homePaths(home).keystore);
}

/** Throws `CONFIG_EPOCHS`. */
function readEpochs(path: string): Uint8Array {
  const file = statSync(path, { throwIfNoEntry: false });
  if (file?.isFile() && file.size <= MAX_CHAIN_BYTES) return readFileSync(path);
  const message = `${path} is no file with a chain of epochs: write one with pq committee chain.`;
  throw new PqError('CONFIG_EPOCHS', message, { path });
}

/** The parsed JSON. Throws `CONFIG_CHECKPOINT`. */
function readCheckpoint(path: string): unknown {
  const file = statSync(path, { throwIfNoEntry: false });
  try {
    if (file?.isFile() && file.size <= MAX_CHECKPOINT_BYTES) return parseUserJson(decodeText(readFileSync(path), path));
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
  }
  throw new PqError('CONFIG_CHECKPOINT', `${path} is no file with a checkpoint: write one with pq checkpoint.`, {
    path,
  });
}

/** Throws the errors of reading the token's file. `token` counts before this file. */
export function accessOptionsOf(home: string, settings: Settings, token?: string): AccessOptions {
  const { api, apiTokenFile: file, clientAuth } = settings;
  const isRead = token === undefined && file !== undefined && (api !== undefined || clientAuth !== undefined);
  return { home, clientAuth, token: isRead ? decodeText(readFileSync(file), file).trim() : token };
}

/** Undefined for an API without TLS. */
export function apiTlsOf({ apiCert: cert, apiKey: key, apiClientCa: clientCa }: Settings): TlsFiles | undefined {
  return (cert ?? key ?? clientCa) === undefined ? undefined : { cert, key, clientCa };
}

async function openApiOf({ settings, log }: ValidatorConfig, access: Access): Promise<Api | undefined> {
  const { api, apiOrigins: origins, reportAnyMember } = settings;
  return api && openApi({ ...api, access, origins, reportAnyMember, tls: apiTlsOf(settings), log });
}

async function openMetricsOf({ settings, log }: ValidatorConfig): Promise<MetricsPort | undefined> {
  if (settings.metricsListen === undefined) return undefined;
  const metrics = await openMetrics({ ...settings.metricsListen, log });
  log({
    level: 'info',
    code: 'METRICS',
    message: `Metrics are at ${metrics.url}/metrics.`,
    data: { url: metrics.url },
  });
  return metrics;
}

async function prepareAgent(config: ValidatorConfig): Promise<void> {
  const { home, settings, agent, log } = config;
  agent.configure(picked(settings, 'confidenceThreshold', 'thresholds', 'timeoutPhase', 'maxProposalsPerSec'));
  if (!isDevelopment(config)) agent.guardUpgrades(approvals(home, log));
  agent.setWindows(await readWindowSets(settings.windows ?? []));
  for (const path of settings.models ?? []) {
    const { kind, sha256 } = await agent.loadModel(path, { allowOperators: settings.allowOperator ?? [] });
    const file = basename(path);
    log({
      level: 'info',
      code: 'MODEL',
      message: `${file} judges records of kind ${kind}.`,
      data: { file, kind, sha256 },
    });
  }
  const message = misspeltThresholds(settings.thresholds ?? {}, agent.models());
  if (message !== null) log({ level: 'warn', code: 'THRESHOLDS_UNUSED', message });
  await prepareRules(config);
  agent.useSchemas(await readSchemas(settings.schemas));
  for (const warning of checkPolicy(agent.readers.policy, otherKindsOf(settings, config.genesis, agent)))
    log({ level: 'warn', code: 'POLICY_DOUBTFUL', message: warning });
  for (const path of settings.shadowModels ?? [])
    await agent.addShadowModel(path, { allowOperators: settings.allowOperator ?? [] });
}

/** Tells the kinds that forests, shared models or modules judge. */
export function otherKindsOf({ forests = {} }: Settings, genesis?: Genesis, agent?: Agent): (kind: string) => boolean {
  const { learning } = (genesis?.application.state ?? {}) as { readonly learning?: unknown };
  const shared = learning === undefined ? [] : parseSpecs(learning);
  return (kind) =>
    Object.hasOwn(forests, kind) ||
    shared.some((model) => model.kind === kind) ||
    (agent?.policy.modules ?? []).some((module) => isAsked(module, kind));
}

async function prepareRules({ genesis, settings, agent, log }: ValidatorConfig): Promise<void> {
  const { rulebook, notes } = await openRules(settings, genesis.application.decide);
  agent.useRules(rulebook);
  if (rulebook.rules.length > 0)
    log({ level: 'info', code: 'RULES', message: `This validator has ${rulesText(rulebook)}.` });
  for (const message of [...notes, ...ruleWarnings(agent.policy, settings.review, settings.forests)])
    log({ level: 'warn', code: 'RULES_DOUBTFUL', message });
}
