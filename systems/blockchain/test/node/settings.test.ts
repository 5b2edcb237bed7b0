import { describe, expect, it } from "vitest";
import { startNodeFlags, withDataDir } from "../../src/cli/start-node.ts";
import { rateText } from "../../src/cli/status.ts";
import { externalHost, hostPort, nodesToDial } from "../../src/node/addresses.ts";
import { readiness } from "../../src/node/health.ts";
import { miningPolicy, miningSetting, noMining } from "../../src/node/mining.ts";

it("node --data-dir names the folder in which the client commands look for the cookie", () => {
  const flags = ["--tree-dir=/a", "--blocks-tree=b", "--prune", "0"];
  expect(withDataDir(["--data-dir", "/a/b/", "--prune", "0"])).toEqual(flags);
  expect(withDataDir(["--data-dir=/a/b", "--prune", "0"])).toEqual(flags);
  for (const argv of [["--data-dir"], ["--data-dir="], ["--data-dir", "--prune"]])
    expect(() => withDataDir(argv)).toThrow("a folder is missing");
});

describe("startnode", () => {
  it("maps its options to the node's settings", () => {
    expect(startNodeFlags(["yes", "no", "a:1", "b", "--", "addr"])).toEqual([
      "--node-is-miner",
      "--no-node-is-web-server",
      "--node-connect-nodes",
      "a:1,b",
      "--node-mining-address",
      "addr",
    ]);
    expect(startNodeFlags(["no", "YES"])).toEqual(["--no-node-is-miner", "--node-is-web-server"]);
  });

  it.each([[["yes", "yes", "local"]], [["maybe", "no"]], [[]], [["no", "no", "--", "a", "b"]]])(
    "refuses %j",
    (argv) => {
      expect(() => startNodeFlags(argv)).toThrow(expect.objectContaining({ code: "config" }));
    },
  );
});

describe("the node's addresses", () => {
  it("are parsed with and without a port", () => {
    expect(hostPort("a")).toEqual({ host: "a", port: 2001 });
    expect(hostPort("[::1]:5")).toEqual({ host: "::1", port: 5 });
    expect(() => hostPort("a:99999")).toThrow(/host:port/);
  });

  it("of peers to dial exclude `local` and the node's own", () => {
    const own = { host: "10.0.0.1", port: 2001 };
    expect(nodesToDial("local", "", own)).toEqual([]);
    expect(nodesToDial("10.0.0.1:2001, b:1 c", "d", own).map(({ host }) => host)).toEqual(["b", "c", "d"]);
  });

  it("to advertise are a specific host, never 0.0.0.0", () => {
    expect(externalHost({ host: "0.0.0.0", port: 1 }, undefined)).toBeUndefined();
    expect(externalHost({ host: "0.0.0.0", port: 1 }, "10.1.1.1")).toBe("10.1.1.1");
    expect(externalHost({ host: "127.0.0.1", port: 1 }, undefined)).toBe("127.0.0.1");
  });
});

describe("the mining settings", () => {
  it("default to continuous mining on devnet, and to mining on demand on regtest", () => {
    const interval = { miningIntervalSeconds: 5 };
    expect(miningPolicy({ ...interval, miningWhen: "default" }, "devnet")).toEqual({ kind: "always" });
    expect(miningPolicy({ ...interval, miningWhen: "default" }, "regtest")).toBeUndefined();
    expect(miningPolicy({ ...interval, miningWhen: "transactions" }, "regtest")).toEqual({
      kind: "transactions",
      atLeast: 1,
    });
    expect(miningPolicy({ ...interval, miningWhen: "interval" }, "regtest")).toEqual({
      kind: "interval",
      ms: 5000,
      idleMs: 5000,
    });
    expect(miningPolicy({ ...interval, miningWhen: "interval", miningIdleSeconds: 60 }, "regtest").idleMs).toBe(60_000);
    const miner = { ...interval, miningWhen: "default", nodeIsMiner: true, miningThreads: 1 } as const;
    expect(noMining(miner, "devnet")).toBeUndefined();
    expect(noMining(miner, "regtest")).toContain("on demand only");
    expect(noMining({ ...miner, nodeIsMiner: false }, "devnet")).toContain("not a miner");
  });

  it("prefer the miner's address to the address pool, from which the pod's number picks one", () => {
    const none = { nodeMiningAddress: undefined, minerAddress: undefined, walletAddressPool: undefined };
    const rest = { miningWhen: "default", instanceNumber: undefined } as const;
    expect(miningSetting({ ...none, ...rest }, 1)).toBeUndefined();
    expect(miningSetting({ ...none, ...rest, walletAddressPool: "a, b" }, 3)).toBe("b");
    expect(miningSetting({ ...none, ...rest, walletAddressPool: "a,b", minerAddress: "m" }, 3)).toBe("m");
  });
});

describe("readiness", () => {
  const snapshot = { isAwaited: false };
  const chain = { state: { kind: "running" }, tip: { height: 1 }, bestHeader: { height: 9 }, snapshot } as const;

  it("fails while the node is syncing, has a full disk or awaits its snapshot", () => {
    expect(readiness(chain as never, { isSyncing: false })()).toBeUndefined();
    expect(readiness(chain as never, { isSyncing: true })()).toBe("catching up: block 1 of 9");
    const full = { ...chain, state: { kind: "disk-full", message: "no room" } };
    expect(readiness(full as never, { isSyncing: false })()).toBe("no room");
    const waiting = { ...chain, snapshot: { isAwaited: true } };
    expect(readiness(waiting as never, { isSyncing: false })()).toMatch(/waiting for the snapshot/);
  });
});

it("hash rates are formatted with SI prefixes", () => {
  expect([0, 999, 1500, 2.5e6].map(rateText)).toEqual(["0.00 H/s", "999 H/s", "1.50 kH/s", "2.50 MH/s"]);
});
