/** Every call that a client can make, as the schema, the router and the decoder of QZMQ have them. */
import { Decisions } from '../../src/api/gen/pq/v1/pq_pb.ts';
import { PAGES } from '../../src/api/pages.ts';
import { decodeClientMessage } from '../../src/client/messages.ts';

/** The shortest message of each kind that a node can read, by its name. */
function qzmqMessages() {
  const messages = new Map();
  for (let kind = 0; kind < 256; kind++) {
    for (let length = 5; ; length++) {
      const bytes = Uint8Array.from({ length }, (_, at) => [kind, 1][at] ?? 0);
      try {
        messages.set(decodeClientMessage(bytes).kind, bytes);
        break;
      } catch (error) {
        if (error.code === 'CLIENT_KIND') break;
        if (length > 128) throw new Error(`Zeros are no message of kind ${kind}: give this test a valid one.`);
      }
    }
  }
  return messages;
}

export const QZMQ = qzmqMessages();
export const CALLS = [...Decisions.methods.map(({ name }) => name), ...PAGES.keys(), ...QZMQ.keys()];
