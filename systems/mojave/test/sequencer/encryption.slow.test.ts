/** Nobody can read the traffic between sequencers, unless a setting turns encryption off. */
import { startRelay } from "@coracle/testing";
import { afterEach, expect, it } from "vitest";
import { payee, payer, payment } from "../support/payments.ts";
import { TestSequencers } from "../support/sequencers.ts";

const SOON = { timeout: 60_000 };
const closers: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

it.each([
  ["speak TLS", undefined, false],
  ["speak plaintext if TLS is turned off", false, true],
])(
  "sequencers that replicate to each other %s",
  async (_, tls, isReadable) => {
    const proof = { secrets: () => ["what only members know"] };
    const group = await TestSequencers.create({ key: payer.privateKey, proof, ...(tls === false && { tls }) });
    closers.push(() => group[Symbol.asyncDispose]());
    const relays = [];
    for (const id of ["sequencer-0", "sequencer-1"]) {
      const relay = await startRelay(() => group.members.find((one) => one.id === id)?.log.port ?? 0);
      closers.push(() => relay.stop());
      group.reachedAt.set(id, relay.port);
      relays.push(relay);
      await group.start(id);
    }
    const { node, service } = await group.settled();
    await expect.poll(() => node.chain.state.account(payer.address)?.balance, SOON).toBeGreaterThan(0n);
    await service.pool.add(payment(0));
    await expect.poll(() => node.chain.state.account(payee.address)?.balance, SOON).toBe(1n);
    const heard = Buffer.concat(relays.map((relay) => relay.heard()));
    expect(heard.length).toBeGreaterThan(1000);
    for (const word of [Buffer.from(payee.address), "sequencer-0"]) expect(heard.includes(word)).toBe(isReadable);
  },
  90_000,
);
