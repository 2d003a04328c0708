// Three members exchange prices over QZMQ. In practice, each is a program of its own and keeps the seed of its identity.
import { createIdentity, openQzmq } from 'photon-quasar/qzmq';

const [exchange, bank, broker] = [createIdentity(), createIdentity(), createIdentity()];
const members = [exchange.publicKey, bank.publicKey, broker.publicKey];
const group = { members, network: 'prices', listen: '127.0.0.1:0' };

const atExchange = await openQzmq({ ...group, identity: exchange });
const atBank = await openQzmq({ ...group, identity: bank, peers: [atExchange.address] });
const atBroker = await openQzmq({ ...group, identity: broker, peers: [atExchange.address] });
const currencies = atBank.subscribe('fx.');

await atExchange.ready;
await atExchange.publish('metal.gold', Buffer.from('2400'));
await atExchange.publish('fx.eur', Buffer.from('1.08'));

for await (const { topic, bytes, from } of currencies) {
  console.log(
    topic,
    new TextDecoder().decode(bytes),
    from === exchange.publicKey ? 'from the exchange' : 'from the broker',
  );
  break;
}
await Promise.all([atExchange.close(), atBank.close(), atBroker.close()]);
