/** Nobody can read the traffic between members, unless a setting turns encryption off. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Relay, startRelay } from "@coracle/testing";
import { expect, it } from "vitest";
import { sendRequest } from "../src/cli/client.ts";
import { ProcessGroup } from "../src/testing/process-group.ts";

it.each([
  ["speak TLS, also without a secret", "true", false],
  ["speak plainly with MEMBERS_TLS=false", "false", true],
])(
  "members, seen through a relay that records their traffic, %s",
  async (_, tls, isReadable) => {
    const dir = await mkdtemp(join(tmpdir(), "whitewater-encryption-"));
    const relays: Relay[] = [];
    const reachedAt = async (port: number): Promise<number> => {
      const relay = await startRelay(() => port);
      relays.push(relay);
      return relay.port;
    };
    const group = new ProcessGroup({ dir, size: 2, env: { MEMBERS_TLS: tls }, reachedAt });
    try {
      await group.startAll();
      const target = { endpoints: group.endpoints, timeoutMs: 20_000 };
      await sendRequest(target, { method: "PUT", path: "/v1/kv/plan", body: "fire at dawn" });
      const heard = Buffer.concat(relays.map((relay) => relay.heard()));
      expect(heard.length).toBeGreaterThan(1000);
      expect(heard.includes("fire at dawn")).toBe(isReadable);
    } finally {
      await group[Symbol.asyncDispose]();
      await Promise.all(relays.map((relay) => relay.stop()));
      await rm(dir, { recursive: true, force: true });
    }
  },
  120_000,
);
