/** The transport's warnings speak of validators and their genesis document. These texts replace them for the users of `openQzmq`. */
import type { PqError } from '../../common/errors.ts';

/** Undefined for a notice that needs no warning. */
export function warningOf({ code, message, data }: PqError): string | undefined {
  if (code === 'QZMQ_NOT_ADVERTISED') return undefined;
  if (code === 'QZMQ_NO_ANSWER')
    return `no member answered at ${data.endpoint}; check that the program there runs with the same network, that each has the other's publicKey in members, and that the clocks agree within two minutes`;
  if (code === 'QZMQ_UNREACHABLE')
    return `cannot reach a member at ${data.endpoint}; check the address, the firewalls, and that its program runs`;
  if (code === 'QZMQ_BAD_MEMBER') return 'a publicKey in members is not usable; copy it again from its owner';
  return message;
}
