import { expect, it, onTestFinished, vi } from "vitest";
import { Client, callOnce } from "../src/client/client.ts";
import { startSolo } from "./support/solo-server.ts";

it("concurrent calls on one client each get their own reply", async () => {
  await using solo = await startSolo();
  await using client = await Client.open(solo.target);
  const incr = ["INCR", "n"];
  const refused = () => client.call("NONE").catch((error) => error.code);
  const calls = [client.call(...incr), client.callAll([incr, incr]), refused(), client.call(...incr)];
  expect(await Promise.all(calls)).toEqual([1, [2, 3], "refused", 4]);
});

it("Client.open closes its connection if the server refuses the password", async () => {
  await using solo = await startSolo();
  await expect(Client.open({ ...solo.target, password: "wrong" })).rejects.toMatchObject({ code: "refused" });
  await using client = await Client.open(solo.target);
  await expect.poll(async () => String(await client.call("INFO", "clients"))).toContain("connected_clients:1\r\n");
});

it("says that a replica has redirected the command, if the primary can't be reached", async () => {
  vi.stubEnv("KUBERNETES_SERVICE_HOST", undefined);
  onTestFinished(() => void vi.unstubAllEnvs());
  await using replica = await startSolo({}, { clientAddress: () => "127.0.0.1:1" });
  replica.log.become({ role: "replica", primary: "other" });
  await expect(callOnce(replica.target, "SET", "a", "1")).rejects.toThrow(
    `The member at 127.0.0.1:${replica.target.port} redirected the command to that primary`,
  );
});
