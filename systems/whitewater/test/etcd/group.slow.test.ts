/** Uses etcd's own tool with three members in processes of their own. */
import { tempDir } from "@coracle/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { processGroup } from "../process-group.ts";
import { etcdctl, etcdctlOutput } from "./etcdctl.ts";

describe.skipIf(etcdctl === undefined)("etcdctl and three members", () => {
  const dir = tempDir(beforeAll, afterAll);
  // The election timeout also limits a transfer of leadership. A killed leader is noticed without it.
  const group = processGroup({ dir, flags: ["--election-ms", "3000"] });

  beforeAll(() => group.startAll(), 60_000);
  afterAll(() => group[Symbol.asyncDispose]());

  const run = (endpoints: readonly string[], ...args: string[]): Promise<string> =>
    etcdctlOutput(`--endpoints=${endpoints.join(",")}`, "--command-timeout=30s", ...args);
  const all = (): string[] => group.members.map(({ etcdAddress }) => etcdAddress);

  /** Takes ids from the tool's text output, because they are too large for JSON's numbers. */
  async function leadership(): Promise<{ leader: string; followers: { id: string; endpoint: string }[] }> {
    const lines = (await run(all(), "endpoint", "status")).trim().split("\n");
    const rows = lines.map((line) => line.split(", "));
    const leader = rows.find((cells) => cells[4] === "true")?.[0] ?? "";
    const followers = rows
      .filter((cells) => cells[4] === "false")
      .map(([endpoint = "", id = ""]) => ({ endpoint, id }));
    return { leader, followers };
  }

  it("lists each member with its own client port", async () => {
    const isComplete = (text: string): boolean => all().every((address) => text.includes(`http://${address},`));
    for (const endpoint of all())
      await expect
        .poll(async () => isComplete(await run([endpoint], "member", "list")), { timeout: 20_000 })
        .toBe(true);
  });

  it("exports the Prometheus metrics that etcd's dashboards read", async () => {
    await run(all(), "put", "a", "1");
    const pages = () => Promise.all(all().map(async (address) => (await fetch(`http://${address}/metrics`)).text()));
    const sum = async (metric: string): Promise<number> =>
      (await pages())
        .flatMap((page) => page.split("\n").filter((line) => line.startsWith(metric)))
        .reduce((total, line) => total + Number(line.slice(line.lastIndexOf(" "))), 0);
    await expect.poll(() => sum("etcd_server_has_leader ")).toBe(3);
    await expect.poll(() => sum("etcd_server_is_leader ")).toBe(1);
    const put = 'grpc_type="unary",grpc_service="etcdserverpb.KV",grpc_method="Put",grpc_code="OK"';
    for (const metric of [
      `grpc_server_handled_total{${put}}`,
      "etcd_disk_wal_fsync_duration_seconds_count",
      "etcd_mvcc_db_total_size_in_bytes",
      "etcd_network_client_grpc_received_bytes_total",
      "process_resident_memory_bytes",
    ])
      expect([metric, (await sum(`${metric} `)) > 0]).toEqual([metric, true]);
  });

  it("moves leadership to the member that is named", async () => {
    const { leader, followers } = await leadership();
    const target = followers[0]!;
    expect(await run([leader], "move-leader", target.id)).toContain("Leadership transferred");
    expect((await leadership()).leader).toBe(target.endpoint);
    await expect(run([leader], "move-leader", target.id)).rejects.toThrow("no leader endpoint given");
    expect(await run(all(), "put", "after", "move")).toBe("OK\n");
  });

  it("keeps leases across a leader's death: renewed ones live, the others expire", async () => {
    const grant = async (ttl: number): Promise<string> =>
      /lease (\w+) granted/.exec(await run(all(), "lease", "grant", String(ttl)))![1]!;
    const long = await grant(1000);
    await run(all(), "put", `--lease=${long}`, "held/long", "1");
    const short = await grant(5);
    await run(all(), "put", `--lease=${short}`, "held/short", "1");
    const { leader } = await leadership();
    const killed = group.members.find(({ etcdAddress }) => etcdAddress === leader);
    await killed?.kill("SIGKILL");
    await group.until((answer) => answer.leader !== null && answer.leader.name !== killed?.name);
    expect(await run(all(), "lease", "keep-alive", "--once", long)).toContain("keepalived with TTL(1000)");
    await expect.poll(() => run(all(), "get", "held/short"), { timeout: 30_000 }).toBe("");
    expect(await run(all(), "get", "held/long", "--print-value-only")).toBe("1\n");
    expect(await run(all(), "lease", "timetolive", short)).toContain("already expired");
  }, 90_000);
});
