import { expect, it } from "vitest";
import { callOnce, formatReply } from "../src/client/client.ts";
import { drill } from "../src/drill.ts";
import { Group } from "./support/group.ts";

it("a drill's client that stays with a member counts its answers only while it is the primary", async () => {
  await using group = await Group.create("--read-from-replica", "stale");
  await Promise.all(["kvstore-0", "kvstore-1"].map((id) => group.start(id)));
  const primary = await group.settled();
  const members = group.members.map(({ id, replica }) => ({ name: id, host: "127.0.0.1", port: replica.server.port }));
  const replica = members.find(({ name }) => name !== primary.id);
  const access = { members: () => members, secret: async () => undefined };
  const clients = [drill.connect(access), drill.connectTo(access, primary.id), drill.connectTo(access, replica.name)];
  const [roaming, atPrimary, atReplica] = clients;
  const read = (client) => client.perform("a", { op: "get" });

  await expect
    .poll(() => roaming.perform("a", { op: "set", value: "1" }))
    .toMatchObject({ kind: "done", member: primary.id });
  await expect.poll(() => read(atPrimary)).toMatchObject({ output: "1", member: primary.id });
  await expect.poll(() => callOnce({ ...replica, timeoutMs: 5000 }, "GET", "a").then(formatReply)).toBe("1");
  expect(await read(atReplica)).toMatchObject({ kind: "refused", member: replica.name });

  await primary.stop();
  await expect.poll(() => read(atReplica)).toMatchObject({ output: "1", member: replica.name });
  await expect.poll(() => read(atPrimary)).toMatchObject({ kind: "refused", member: primary.id });
  for (const client of clients) client.close();
});
