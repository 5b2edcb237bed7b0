/** The methods that Bitcoin Core's functional tests use to steer a node. */
import { expect, it } from "vitest";
import { openWholeNode } from "../support/whole-node.ts";

const SOON = { timeout: 20_000, interval: 50 };

it("sendmsgtopeer sends any message, valid or not", { timeout: 60_000 }, async () => {
  const node = await openWholeNode();
  const other = await openWholeNode();
  await node.call("addnode", `127.0.0.1:${other.network.port}`, "onetry");
  await expect.poll(() => node.call("getconnectioncount"), SOON).toBe(1);
  const [{ id }] = await node.call("getpeerinfo");
  const received = async () => (await other.call("getpeerinfo"))[0]?.bytesrecv_per_msg ?? {};
  expect(await node.call("sendmsgtopeer", id, "unheardof", "ffffff")).toEqual({});
  await expect.poll(received, SOON).toHaveProperty("*other*");
  // Longer than any message may be.
  await node.call("sendmsgtopeer", id, "addr", "00".repeat(4_000_100));
  await expect.poll(() => node.call("getconnectioncount"), SOON).toBe(0);
});

it("addpeeraddress adds each IP address once, and refuses host names", { timeout: 60_000 }, async () => {
  const node = await openWholeNode();
  await node.call("setnetworkactive", false);
  const add = (...parameters) => node.call("addpeeraddress", ...parameters);
  expect(await add("127.0.0.9", 18444)).toEqual({ success: true });
  expect(await add("127.0.0.9", 18444, true)).toEqual({ success: false });
  expect(await add("127.0.0.8", 18444, true)).toEqual({ success: true });
  expect(await add("localhost", 18444)).toEqual({ success: false });
  expect((await node.call("getaddrmaninfo")).all_networks).toEqual({ new: 1, tried: 1, total: 2 });
});

it("estimaterawfee reports its buckets, and echoipc returns its argument", { timeout: 60_000 }, async () => {
  const node = await openWholeNode();
  expect(await node.call("estimaterawfee", 6)).toMatchObject({
    medium: { decay: 0.9952, fail: { startrange: 100, totalconfirmed: 0 }, errors: [expect.any(String)] },
  });
  // As in Bitcoin Core, only horizons that reach as far are named.
  expect(await node.call("estimaterawfee", 1000)).toEqual({});
  expect(await node.call("echoipc", "Hello world")).toBe("Hello world");
});
