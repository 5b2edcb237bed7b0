import { toHex } from "@coracle/evm";
import { expect, it, onTestFinished } from "vitest";
import { TransactionGossip } from "../../src/node/transaction-gossip.ts";
import { transactionOf } from "../genesis/fixtures.ts";
import { genesisOf, members, Network, SOON } from "./network.ts";

const transfer = (nonce: bigint) => transactionOf(members[0], nonce, { to: members[1].operator });
const unknownSender = () => undefined;

/** Three of its five validators can't decide on a block, so transactions stay in the pools. */
function haltedNetwork(): Network {
  const network = new Network(genesisOf(5));
  onTestFinished(() => network.close());
  return network;
}

it("a peer's transaction is relayed only if it is valid and another peer may lack it, and only once", async () => {
  const { node } = await haltedNetwork().start(members[0]);
  const sent: string[] = [];
  const gossip = new TransactionGossip(node, true);
  gossip.begin({ broadcast: (raw) => void sent.push(toHex(raw)) });
  const [fromPeer, fromClient] = [transfer(0n), transfer(1n)];
  gossip.addFromPeer(fromPeer.encoded, unknownSender, { needsRelay: false });
  expect(node.pool.get(fromPeer.hash)).toBeDefined();
  expect(sent).toEqual([]);

  gossip.add(fromClient.encoded);
  const unaffordable = transactionOf(members[0], 2n, { to: members[1].operator, value: 10n ** 30n });
  for (const raw of [fromPeer.encoded, fromPeer.encoded, fromClient.encoded, unaffordable.encoded, Uint8Array.of(2)])
    gossip.addFromPeer(raw, unknownSender, { needsRelay: true });
  expect(sent).toEqual([fromClient, fromPeer].map(({ encoded }) => toHex(encoded)));
});

it("a transaction reaches a validator that has no connection to the client's node", async () => {
  const network = haltedNetwork();
  const first = await network.start(members[0]);
  const middle = await network.start(members[1]);
  const last = await network.start(members[2], { peers: [`${middle.id}@127.0.0.1:${middle.bft.port}`] });
  await expect.poll(() => network.running.map(({ bft }) => bft.status().peers.length), SOON).toEqual([1, 2, 1]);
  const { encoded, hash } = transfer(0n);
  await first.service.pool.add(encoded);
  await expect.poll(() => last.node.pool.get(hash), SOON).toBeDefined();
});
