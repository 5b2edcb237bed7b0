import { WireError } from "@coracle/wire";
import { expect, it } from "vitest";
import { Forwarder } from "../src/driver/forwarder.ts";
import { Proposals } from "../src/driver/proposals.ts";

it.each([
  ["whose answer is lost is not sent again, since the leader may have it", new WireError("timeout", "no answer"), 1],
  ["that the leader has refused is sent again", new WireError("remote", "no-leader: another term"), 2],
])("a forwarded proposal %s", async (_, error, count) => {
  const proposals = new Proposals({ maxCommandBytes: 10, maxPending: 10, maxPendingBytes: 1000 }, 1);
  const requests: Promise<never>[] = [];
  const request = () => requests[requests.push(Promise.reject(error)) - 1];
  const forwarder = new Forwarder(
    { core: { leader: "a", term: 1 }, proposals, endpoint: { isConnected: () => true, request } },
    { maxBytes: 1000, timeoutMs: 1000 },
  );
  proposals.add(Buffer.from("write"), 0, { resolve() {}, reject() {} });
  forwarder.pump();
  await Promise.allSettled(requests);
  forwarder.pump();
  expect(requests).toHaveLength(count);
  expect(proposals.count, "it waits for the log to show its outcome").toBe(1);
});
