/** Exit codes: 0 ok, 1 a negative result or a fault that can pass, 2 wrong usage or configuration. Errors are one line that says what to do. */
import { isPqError, UsageError } from '../common/errors.ts';
import { harmless } from '../common/format.ts';
import { Terminal } from './ui/terminal.ts';

export const EXIT = { OK: 0, NEGATIVE: 1, USAGE: 2 } as const;
export type ExitCode = (typeof EXIT)[keyof typeof EXIT];

/** Codes of errors from other folders that the command line, or a file named there, has caused. */
const USAGE_CODES =
  /^(?:USAGE|API|CONFIG|CHECKPOINT_(?:INVALID|VERSION|CHAIN)|GENESIS|RECORD|FILE|NODE_(?:PORT|PEER|INDEX|OTHER_CHAIN)|DEVNET|WINDOWS_INVALID|LIMIT_OPEN|POLICY_(?:IGNORED|PART_GONE)|THRESHOLDS_STALE|MASK_(?:READ|CHANGED|FILE)|MODEL|PLUGIN_LOAD|ONNX|HOME|KEYSTORE|ENDPOINT|PKCS11_(?:PIN|URI|MODULE|NO_ML_DSA|KEY)|SIGNER_(?:ADDRESS|TLS|PLUGIN|RECORD|OTHER_KEY|KEY_(?:USED|EXISTS))|QZMQ_(?:PORT|BAD_ADDRESS|OTHER_NETWORK|MEMBERS_ONLY)|STORE_(?:LOCKED|MISSING|FORMAT|RANGE))(?:_|$)/;

/** Faults that can pass without any change of the settings, such as an address that a VPN adds late. Another try makes sense. */
const PASSING_CODES = /^MODEL_(?:CHILD|ENDPOINT|LATE|UNPROVEN)$/;
const PASSING_SYSTEM_CODES =
  /^E(?:NOSPC|DQUOT|IO|STALE|BUSY|AGAIN|MFILE|NFILE|NOMEM|NOBUFS|ADDRNOTAVAIL|NOTFOUND|AI_AGAIN|NETDOWN|TIMEDOUT)$/;

const TOKEN_HINT = 'For pq, give --api-token-file with the token of a client that this node knows.';

const SYSTEM_HINTS: Readonly<Record<string, string>> = {
  EADDRINUSE: 'the port is in use: choose another one, or stop what listens there',
  EADDRNOTAVAIL: 'this machine does not have the address: check it, or wait for its interface',
  EACCES: 'permission denied: choose another path or port, or change the permissions',
  ENOENT: 'there is no such file or folder: check the path',
  EISDIR: 'this is a folder where a file is needed',
  ENOSPC: 'the disk is full',
  EFBIG: 'the file would pass the size limit of this process or disk: raise the limit',
  EROFS: 'the disk can only be read: choose another path',
};

/** The action of a command whose function returns the exit code. */
export function withExitCode<Args extends unknown[]>(run: (...args: Args) => Promise<ExitCode>) {
  return async (...args: Args): Promise<void> => {
    process.exitCode = await run(...args);
  };
}

/** Prints `error CODE: message` to stderr and returns the exit code. `PQ_DEBUG=1` adds the stack. */
export function reportError(error: unknown, environment: Readonly<Record<string, string | undefined>>): ExitCode {
  new Terminal(process.stderr, environment).advice(errorLine(error));
  if ((environment.PQ_DEBUG ?? '') !== '') process.stderr.write(`${debugText(error)}\n`);
  return exitCodeOf(error);
}

export function errorLine(error: unknown): string {
  if (isPqError(error, 'API_TOKEN')) return harmless(`error API_TOKEN: ${error.message} ${TOKEN_HINT}`);
  if (isPqError(error)) return harmless(`error ${error.code}: ${error.message}`);
  const code = systemCode(error);
  if (code !== null) return harmless(`error ${code}: ${SYSTEM_HINTS[code] ?? messageOf(error)}${pathOf(error)}`);
  return harmless(`error INTERNAL: ${messageOf(error)} (run again with PQ_DEBUG=1 for the details)`);
}

export function exitCodeOf(error: unknown): ExitCode {
  if (canPass(error)) return EXIT.NEGATIVE;
  if (error instanceof UsageError) return EXIT.USAGE;
  if (isPqError(error)) return USAGE_CODES.test(error.code) ? EXIT.USAGE : EXIT.NEGATIVE;
  return systemCode(error) === null ? EXIT.NEGATIVE : EXIT.USAGE;
}

function canPass(error: unknown): boolean {
  if (!isPqError(error)) return PASSING_SYSTEM_CODES.test(systemCode(error) ?? '');
  // A busy machine can make the probe of a good model late.
  if (PASSING_CODES.test(error.code) || (error.code === 'MODEL_PROBE' && 'limitMs' in error.data)) return true;
  // Programs tell a wrong URL from a negative result by the code 2.
  return error.code !== 'API_UNREACHABLE' && canPass(error.cause);
}

function systemCode(error: unknown): string | null {
  if (!(error instanceof Error) || !('code' in error) || typeof error.code !== 'string') return null;
  return /^E(?:AI_)?[A-Z0-9]+$/.test(error.code) ? error.code : null;
}

function pathOf(error: unknown): string {
  if (!(error instanceof Error) || !('path' in error) || typeof error.path !== 'string') return '';
  return ` (${error.path})`;
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

function debugText(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const data = isPqError(error) ? `\n${JSON.stringify(error.data)}` : '';
  return `${error.stack}${data}${error.cause === undefined ? '' : `\ncaused by ${debugText(error.cause)}`}`;
}
