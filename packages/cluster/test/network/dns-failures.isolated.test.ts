import { Socket } from "node:dgram";
import { decode, encode } from "dns-packet";
import { afterEach, expect, it, vi } from "vitest";
import { systemClock } from "../../src/machinery/clock.ts";
import { Forwarder } from "../../src/network/dns/forward.ts";
import { createResponder, type Responder, withServFail } from "../../src/network/dns/responder.ts";
import { Zone } from "../../src/network/dns/zone.ts";

afterEach(() => void vi.restoreAllMocks());

async function lookUp(respond: Responder) {
  const query = encode({ type: "query", id: 7, questions: [{ name: "db.example.test", type: "A" }] });
  return decode((await respond(query, "udp", "127.0.0.1"))!);
}

it("cluster DNS answers SERVFAIL if there is no route to the host's resolver", async () => {
  // Node.js reports ENETUNREACH to the callback of `connect`, and emits no error.
  vi.spyOn(Socket.prototype, "connect").mockImplementation((...args: unknown[]) =>
    process.nextTick(args.at(-1) as () => void, new Error("connect ENETUNREACH")),
  );
  const forwarder = new Forwarder([{ address: "127.0.0.1", port: 53 }], systemClock);
  const authority = { zone: new Zone(), domain: "cluster.local", reverseDomain: "10.127.in-addr.arpa" };
  expect(await lookUp(createResponder(authority, forwarder))).toMatchObject({ id: 7, rcode: "SERVFAIL" });
});

it("cluster DNS answers SERVFAIL and logs the error if answering fails", async () => {
  const log = vi.spyOn(console, "error").mockImplementation(() => undefined);
  const error = new Error("broken");
  expect(await lookUp(withServFail(() => Promise.reject(error)))).toMatchObject({ id: 7, rcode: "SERVFAIL" });
  expect(log).toHaveBeenCalledWith(expect.any(String), error);
});
