/** Nobody can read the traffic between members, unless a setting turns encryption off. */
import { type Relay, startRelay, tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it } from "vitest";
import { sendRequest } from "../src/cli/client.ts";
import { processGroup } from "./process-group.ts";

const dir = tempDir(beforeEach, afterEach);

it.each([
  ["speak TLS, also without a secret", "true", false],
  ["speak plaintext with MEMBERS_TLS=false", "false", true],
])(
  "members, seen through a relay that records their traffic, %s",
  async (_, tls, isReadable) => {
    const relays: Relay[] = [];
    const reachedAt = async (port: number): Promise<number> => {
      const relay = await startRelay(() => port);
      relays.push(relay);
      return relay.port;
    };
    const group = processGroup({ dir, size: 2, env: { MEMBERS_TLS: tls }, reachedAt });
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
    }
  },
  120_000,
);
