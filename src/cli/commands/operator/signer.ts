/** `pq signer`: the process that keeps a validator's ML-DSA-65 key, and never signs two headers of one round. */
import { existsSync } from 'node:fs';
import type { Command } from 'commander';
import { isPqError, type PqError, UsageError } from '../../../common/errors.ts';
import { shortKey } from '../../../node/drive/upgrades.ts';
import type { Log } from '../../../node/log.ts';
import { type SignerAddress, signerAddress } from '../../../signer/address.ts';
import { initSigner, type OutsideKey, openSigner, requireNewHome, signerPaths } from '../../../signer/home.ts';
import { callerName } from '../../../signer/link-tls.ts';
import { serve } from '../../../signer/server.ts';
import { readKeystore } from '../../../store/keystore.ts';
import { signerFallback } from '../../../validator/signer.ts';
import { reportError } from '../../exit.ts';
import { operatorLog, outliveLog } from '../../operator/operator-log.ts';
import { passwordFrom, unlock } from '../../operator/password.ts';
import { Terminal } from '../../ui/terminal.ts';

/** Least time between two log lines with one code, in milliseconds. */
const SAME_CODE_MS = 10_000;
/** Failures that only the operator or a restart can repair. The process ends with them. */
const FATAL = /^(?:PKCS11_PIN_|PKCS11_TIMEOUT|STORE_)/;

interface KeyOptions {
  readonly home: string;
  readonly passwordFile?: string;
  readonly key?: string;
  readonly module?: string;
  readonly pinFile?: string;
  readonly plugin?: string;
}

interface StartOptions extends KeyOptions {
  readonly listen: SignerAddress;
  readonly tls?: string;
  readonly caller?: readonly string[];
}

export function addSignerCommand(program: Command): void {
  const signer = program
    .command('signer')
    .description('keep the signing key in another process or in an HSM (docs/deploy.md)');
  const withKey = (command: Command): Command =>
    command
      .requiredOption('--home <folder>', "the signer's folder, on another volume than the validator's")
      .option(
        '--password-file <file>',
        'for a key in a keystore: file with its password; default: PQ_PASSWORD, or you type it',
      )
      .option('--key <uri>', "for a key in a token: 'pkcs11:token=LABEL;object=LABEL'")
      .option('--module <file>', 'PKCS#11 library of the token')
      .option('--pin-file <file>', 'file with the PIN of the token')
      .option('--plugin <file>', 'for a key in a key service: JavaScript module that exports publicKey and signMu');
  withKey(signer.command('init'))
    .description('make the home of a signer, and a new key')
    .option('--unused-key', 'take a key that exists already and has never signed')
    .action((options) => init(options).catch(exitIfTokenHangs));
  withKey(signer.command('start', { isDefault: true }))
    .description('run the signer of a home')
    .requiredOption('--listen <address>', 'unix:PATH, or tls:HOST:PORT', signerAddress)
    .option('--tls <folder>', "folder with tls.crt, tls.key, and ca.crt for the validator's certificate")
    .option(
      '--caller <name>',
      'name or SHA-256 fingerprint of a certificate that may call, unless it is self-signed; repeat it for several',
      (text, earlier: string[] = []) => [...earlier, callerName(text)],
    )
    .action((options) => start(options).catch(exitIfTokenHangs));
}

/** A call that hangs in the token would keep the process alive. */
function exitIfTokenHangs(error: unknown): never {
  if (isPqError(error, 'PKCS11_TIMEOUT')) process.exit(reportError(error, process.env));
  throw error;
}

async function init(options: KeyOptions & { readonly unusedKey?: boolean }): Promise<void> {
  const { home, passwordFile, unusedKey } = options;
  requireNewHome(home);
  const source = (await outsideKey(options)) ?? { password: await passwordFrom(passwordFile, { isNew: true }) };
  const publicKey = await initSigner(home, source, unusedKey);
  new Terminal(process.stdout, process.env).line(
    `Made ${home} for key ${shortKey(publicKey)}. Never restore this folder from a copy.`,
  );
}

async function start(options: StartOptions): Promise<void> {
  const { home, listen, tls, passwordFile } = options;
  outliveLog();
  const log = operatorLog(new Terminal(process.stdout, process.env), process.stdout.isTTY === true);
  const { guard, isRecordDamaged, close } = await openSigner(home, async () => {
    const outside = await outsideKey(options);
    if (outside !== undefined) return outside;
    const { keystore } = signerPaths(home);
    if (!existsSync(keystore)) {
      throw new UsageError(
        'USAGE_SIGNER_KEY',
        `${home} has no keystore: give --key or --plugin, as for pq signer init.`,
      );
    }
    const warning = signerFallback();
    if (warning !== null) log(warning);
    return { seed: await unlock(passwordFile, (password) => readKeystore(keystore, password)) };
  });
  const ended = Promise.withResolvers<PqError | undefined>();
  try {
    const warn = limited(log);
    const onFailure = (error: PqError): void => (FATAL.test(error.code) ? ended.resolve(error) : warn(error));
    // The socket is never open to other users, not even until its mode is set.
    process.umask(0o077);
    const stopServing = await serve(guard, { listen, tls, callers: options.caller, onFailure });
    const stop = (): void => ended.resolve(undefined);
    process.once('SIGINT', stop).once('SIGTERM', stop);
    if (isRecordDamaged) {
      const message = 'Half of the last-signed record cannot be read. If there was no crash, check the disk.';
      log({ level: 'warn', code: 'SIGNED_RECORD_DAMAGED', message });
    }
    log({
      level: 'info',
      code: 'STARTED',
      message: `The signer of key ${shortKey(guard.publicKey)} listens at ${listen}.`,
    });
    await ended.promise;
    await stopServing();
  } finally {
    await close();
  }
  const failure = await ended.promise;
  if (failure !== undefined) throw failure;
  log({ level: 'info', code: 'STOPPED', message: 'The signer has stopped.' });
}

/** The token or plug-in that the options name; undefined for a keystore. Throws `USAGE_SIGNER_KEY`. */
async function outsideKey({ key, module, pinFile, plugin }: KeyOptions): Promise<OutsideKey | undefined> {
  if ((key ?? module ?? pinFile) === undefined) return plugin === undefined ? undefined : { plugin };
  if (key === undefined || module === undefined || pinFile === undefined || plugin !== undefined) {
    throw new UsageError('USAGE_SIGNER_KEY', 'A token needs all of --key, --module and --pin-file, and no --plugin.');
  }
  return { token: { uri: key, module, pin: await passwordFrom(pinFile) } };
}

/** Logs failures as warnings, at a limited rate for each code. */
function limited(log: Log): (error: PqError) => void {
  const loggedMs = new Map<string, number>();
  return ({ code, message }) => {
    // Each file has its own warning of expiry, which comes once a day.
    const isEarly = performance.now() < (loggedMs.get(code) ?? Number.NEGATIVE_INFINITY) + SAME_CODE_MS;
    if (isEarly && code !== 'TLS_EXPIRY') return;
    loggedMs.set(code, performance.now());
    log({ level: 'warn', code, message });
  };
}
