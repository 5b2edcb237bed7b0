/** A RESTORE that yields has checked its key at the start, so nothing may change the data until it is logged. */
import { expect, it, vi } from "vitest";
import { Client } from "../src/client/client.ts";
import { NO_LIMITS } from "../src/store/meter.ts";
import { startSolo } from "./support/solo-server.ts";

it("freezes the data, and writes nothing if its member has lost its role meanwhile, even for a moment", async () => {
  await using solo = await startSolo({ workLimits: { ...NO_LIMITS, longSteps: 4000 } });
  await using client = await Client.open(solo.target);
  for (let i = 0; i < 30; i++) await client.call("SADD", "s", ...Array.from({ length: 100 }, (_, j) => `${i}:${j}`));
  const payload = (await client.call("DUMP", "s")) as Buffer;
  let wasFrozen = false;
  const proposeLong = solo.server.proposer.proposeLong.bind(solo.server.proposer);
  vi.spyOn(solo.server.proposer, "proposeLong").mockImplementation((plan, proposal) =>
    proposeLong((...parameters) => {
      wasFrozen = solo.server.isDataFrozen;
      solo.server.retireClients();
      return plan(...parameters);
    }, proposal),
  );
  await expect(client.call("RESTORE", "copy", "0", payload)).rejects.toThrow();
  expect([wasFrozen, solo.store.reader().get(Buffer.from("copy"))]).toEqual([true, undefined]);
});
