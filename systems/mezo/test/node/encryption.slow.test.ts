/** Nobody can read the traffic between validators, unless a setting turns encryption off. */
import { startRelay } from "@coracle/testing";
import { afterEach, expect, it } from "vitest";
import { genesisOf, members, Network, SOON } from "./network.ts";

const closers = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

it.each([
  ["speak TLS", undefined, false],
  ["speak plaintext if TLS is turned off", false, true],
])(
  "validators %s",
  async (_, tls, isReadable) => {
    const network = new Network(genesisOf(2));
    closers.push(() => network.close());
    const first = await network.start(members[0], { tls });
    const relay = await startRelay(() => first.bft.port);
    closers.push(() => relay.stop());
    const second = await network.start(members[1], { tls, peers: [`${first.id}@127.0.0.1:${relay.port}`] });
    await expect.poll(() => second.bft.status().height, SOON).toBeGreaterThan(2);
    const heard = relay.heard();
    expect(heard.length).toBeGreaterThan(1000);
    for (const word of ["mezo_31611-1", "precommit", first.id]) expect(heard.includes(word)).toBe(isReadable);
  },
  180_000,
);
