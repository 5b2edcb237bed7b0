/** The service as other programs see it: the client uses proto/ethereum_sidecar.proto with another library. */
import { once } from "node:events";
import { createServer } from "node:net";
import { fileURLToPath } from "node:url";
import { credentials, loadPackageDefinition, status } from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import { hex } from "@scure/base";
import { afterAll, describe, expect, it } from "vitest";
import { connectSidecar } from "../../src/bridge/client.ts";
import { LockedEvents } from "../../src/bridge/events.ts";
import { serveSidecar } from "../../src/bridge/service.ts";

const file = fileURLToPath(new URL("../../proto/ethereum_sidecar.proto", import.meta.url));
const { EthereumSidecar } = loadPackageDefinition(loadSync(file, { keepCase: true })).mezo.ethereum_sidecar.v1;
const events = new LockedEvents();
const amount = 10n ** 21n;
const notReady = { reason: undefined };
const recipient = "0504d82efb7db7a8c05e8df8cea575d8c9f48bb2";
events.add(
  Array.from({ length: 10_005 }, (_, index) => ({ sequence: BigInt(index + 1), recipient, amount, block: index })),
);
const options = { events, notReady: () => notReady.reason, version: "1.2.3" };
const service = await serveSidecar({ ...options, address: "127.0.0.1:0" });
const client = new EthereumSidecar(`127.0.0.1:${service.port}`, credentials.createInsecure());

const call = (method, request = {}) =>
  new Promise((resolve) => {
    client[method](request, (error, answer) => resolve(error ? { code: error.code, details: error.details } : answer));
  });

afterAll(async () => {
  client.close();
  await service.stop();
});

describe("the sidecar's gRPC service", () => {
  it("returns the events from the start number up to, but excluding, the end", async () => {
    const answer = await call("AssetsLockedEvents", { sequence_start: "2", sequence_end: "4" });
    const recipient = "mezo1q5zdsthm0km63sz73huvaft4mrylfzajukudua";
    expect(answer.events).toEqual(["2", "3"].map((sequence) => ({ sequence, recipient, amount: String(amount) })));
  });

  it("returns up to 10,000 events if no end is given", async () => {
    const all = await call("AssetsLockedEvents");
    expect(all.events).toHaveLength(10_000);
    const rest = await call("AssetsLockedEvents", { sequence_start: "10001" });
    expect(rest.events.map(({ sequence }) => sequence)).toEqual(["10001", "10002", "10003", "10004", "10005"]);
  });

  it.each([
    ["0", "", "sequence numbers begin with 1"],
    ["5", "5", "sequence_start must be below sequence_end"],
    ["-1", "", "a text of digits"],
    ["9".repeat(2000), "", "a text of digits"],
  ])("refuses the range %s to %s", async (sequence_start, sequence_end, details) => {
    const answer = await call("AssetsLockedEvents", { sequence_start, sequence_end });
    expect(answer).toEqual({ code: status.INVALID_ARGUMENT, details: expect.stringContaining(details) });
  });

  it("answers UNAVAILABLE while it is not ready, rather than an empty list", async () => {
    notReady.reason = "nothing read yet";
    expect(await call("AssetsLockedEvents")).toEqual({ code: status.UNAVAILABLE, details: notReady.reason });
    expect(await call("Version")).toEqual({ version: "1.2.3" });
    notReady.reason = undefined;
  });

  it("names its listen address if that is in use", async () => {
    const address = `127.0.0.1:${service.port}`;
    const second = serveSidecar({ ...options, address });
    await expect(second).rejects.toThrow(`The sidecar can't listen on ${address}`);
  });
});

describe("a validator's sidecar client", () => {
  const validator = connectSidecar(`127.0.0.1:${service.port}`, 5000);
  afterAll(() => validator.close());

  it("gets the deposits that it asks for, and none when there are none yet", async () => {
    const locks = await validator.locksFrom(10_004n, 10);
    expect(locks.map(({ sequence }) => sequence)).toEqual([10_004n, 10_005n]);
    expect(locks[0]).toEqual({ sequence: 10_004n, recipient: hex.decode(recipient), amount });
    expect(await validator.locksFrom(10_006n, 10)).toEqual([]);
  });

  it("rejects when the sidecar is not ready, is down, or returns other deposits than requested", async () => {
    notReady.reason = "nothing read yet";
    await expect(validator.locksFrom(1n, 10)).rejects.toThrow("reports: nothing read yet");
    notReady.reason = undefined;
    const lying = await serveSidecar({
      ...options,
      events: { range: () => events.range(5n, 7n, 9) },
      address: "127.0.0.1:0",
    });
    const deceived = connectSidecar(`127.0.0.1:${lying.port}`, 5000);
    expect(await deceived.locksFrom(5n, 2)).toHaveLength(2);
    for (const [first, max] of [
      [4n, 10],
      [6n, 10],
      [5n, 1],
    ]) {
      await expect(deceived.locksFrom(first, max)).rejects.toMatchObject({ code: "invalid" });
    }
    await lying.stop();
    await expect(deceived.locksFrom(5n, 2)).rejects.toMatchObject({ code: "unreachable" });
    deceived.close();
    const late = connectSidecar(`127.0.0.1:${lying.port}`, 5000);
    await expect(late.find("1")).rejects.toThrow(/gave no answer: connect ECONNREFUSED 127\.0\.0\.1:\d+$/);
    late.close();
  });

  it.each([
    ["never answers", () => undefined, 250, /gave no answer: Deadline exceeded$/],
    ["closes each connection", (socket) => socket.end(), 5000, /gave no answer: \D+$/],
  ])(
    "puts no time into its error if the sidecar %s, so that it is logged once",
    async (_, serve, timeoutMs, reason) => {
      const sockets = [];
      await using server = createServer((socket) => {
        sockets.push(socket);
        serve(socket.on("error", () => undefined).resume());
      });
      await once(server.listen(0, "127.0.0.1"), "listening");
      const sidecar = connectSidecar(`127.0.0.1:${server.address().port}`, timeoutMs);
      const error = await sidecar.payer().catch((error) => error);
      sidecar.close();
      for (const socket of sockets) socket.destroy();
      expect(error.message).toMatch(reason);
    },
  );
});
