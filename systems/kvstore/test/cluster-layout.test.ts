/** What clients are told while a shard is in trouble, and by which address. */
import { afterEach, expect, it, vi } from "vitest";
import { HandoverWaiters, MAX_WAIT_MS } from "../src/server/cluster/handovers.ts";
import { layoutOf } from "../src/server/cluster/layout.ts";
import { infoText, nodeLine, nodesOf } from "../src/server/cluster/reports.ts";
import type { Session } from "../src/server/session/session.ts";
import type { Shards } from "../src/shards/types.ts";

afterEach(() => vi.useRealTimers());

const member = (n: number, isReady: boolean) => ({
  id: `kvstore-${n}`,
  client: { host: `10.0.0.${n}`, port: 5555 },
  bus: { host: `10.0.0.${n}`, port: 5557 },
  hostname: `kvstore-${n}.example`,
  isReady,
});

/** Shard 1 has lost its primary. */
const SHARDS = {
  topology: {
    shard: 0,
    groups: () => [
      { shard: 0, primary: "kvstore-0", members: [member(0, true)] },
      { shard: 1, primary: undefined, members: [member(1, false), member(2, true)] },
    ],
  },
  map: () => [
    { first: 0, last: 99, shard: 0, epoch: 1 },
    { first: 100, last: 8191, shard: 1, epoch: 2 },
    { first: 8192, last: 16383, shard: 1, epoch: 3 },
  ],
  route: () => ({ kind: "unknown" }),
} as unknown as Shards;

function layoutFor(address: string, isEncrypted: boolean, isExternal = false) {
  const log = { status: () => ({ id: "kvstore-0", primary: "kvstore-0" }) };
  const externalAddress = () => ({ host: "outside.example", port: 30_001 });
  return layoutOf(SHARDS, {
    address,
    isEncrypted,
    origin: { isExternal },
    server: { backend: { log, externalAddress } },
  } as unknown as Session);
}

it.each([
  ["10.1.1.1:4000", false, "10.0.0.0"],
  ["10.1.1.1:4000", true, "kvstore-0.example"],
  ["127.0.0.1:4000", true, "10.0.0.0"],
])("a client from %s, with TLS %s, is sent to %s", (address, isEncrypted, host) => {
  expect(layoutFor(address, isEncrypted).shards[0]?.members[0]?.client.host).toBe(host);
});

it("a client of the external port learns only the external name", () => {
  expect(layoutFor("10.1.1.1:4000", true, true).shards[0]?.members[0]).toMatchObject({
    client: { host: "outside.example", port: 30_001 },
    hostname: undefined,
  });
});

it("a shard without a primary is still listed with a node for its slots, and is reported as failed", () => {
  const layout = layoutFor("10.1.1.1:4000", false);
  const [, standIn] = layout.shards.flatMap(nodesOf).map((node) => nodeLine(node, layout.id).slice(41));
  expect(standIn).toBe("10.0.0.2:5555@5557 master,fail - 0 0 3 connected 100-16383");
  expect(infoText(layout, 16_284)).toMatch(/state:ok\r\n.*slots_ok:100\r\n.*slots_fail:16284\r\n/s);
});

it("commands stop waiting for a slot handover after MAX_WAIT_MS, but wait again for the next one", async () => {
  vi.useFakeTimers();
  let [isOver, onChange] = [false, (): void => {}];
  const handovers = new HandoverWaiters({
    subscribe: (listener) => {
      onChange = listener;
      return () => {};
    },
  });
  const become = (next: boolean): void => {
    isOver = next;
    onChange();
  };
  const first = handovers.until(() => isOver);
  vi.advanceTimersByTime(MAX_WAIT_MS);
  expect([await first, await handovers.until(() => isOver)]).toEqual([false, false]);
  become(true);
  become(false);
  const next = handovers.until(() => isOver);
  become(true);
  expect(await next).toBe(true);
});
