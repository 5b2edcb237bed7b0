/** Failover between processes. The Lease outlasts the test, so a failover never comes from its expiry. */
import { afterEach, beforeEach, expect, it } from "vitest";
import { Client, formatReply } from "../src/client/client.ts";
import { type MemberProcess, ProcessGroup } from "../src/testing/process-group.ts";
import { tempDir } from "./support/fixtures.ts";

const IDS = ["kvstore-0", "kvstore-1", "kvstore-2"];
const LEASE_MS = 120_000;
/** Enough for a busy machine. */
const SOON = { timeout: 60_000, interval: 20 };
let dir: string;
let group: ProcessGroup;

beforeEach(async () => {
  dir = tempDir();
  group = new ProcessGroup({ dir, leaseMs: LEASE_MS, flags: ["--fast-failover"] });
  await Promise.all(IDS.map((id) => group.start(id)));
});
afterEach(() => group[Symbol.asyncDispose]());

const open = ({ port }: MemberProcess) => Client.open({ host: "127.0.0.1", port, timeoutMs: 5000 });

/** Resolves with the primary, once the Lease's record says that all members have promised. */
async function settled(): Promise<MemberProcess> {
  const record = async () => JSON.parse((await group.annotations())["coracle.dev/in-sync"] ?? "{}");
  await expect.poll(record, SOON).toMatchObject({ members: IDS, isPromised: true });
  return (await group.holder()) as MemberProcess;
}

it.each(["SIGKILL", "SIGSTOP"] as const)(
  "a primary that gets %s is replaced long before its Lease expires, and no acknowledged write is lost",
  { timeout: 180_000 },
  async (signal) => {
    const first = await settled();
    await using writer = await open(first);
    for (let i = 0; i < 20; i++) await writer.call("SET", `k${i}`, "v");
    first.child.kill(signal);
    await expect.poll(async () => (await group.status())?.id ?? first.id, SOON).not.toBe(first.id);
    await using reader = await open((await group.holder()) as MemberProcess);
    expect(formatReply(await reader.call("DBSIZE"))).toBe("20");
  },
);
