/** Subscriptions of common libraries through mezo's Ingress, while validators are lost. */
import { readFile } from "node:fs/promises";
import { expect } from "vitest";
import { feeds } from "../../../../packages/evm/test/tools/feeds.ts";
import type { Summary } from "../../src/status/summary.ts";
import type { Installation } from "./installation.ts";

const SOON = { timeout: 240_000, interval: 200 };

/** The names of the validators that have WebSocket clients. */
async function listeningTo({ pods }: Summary): Promise<string[]> {
  const rows = (await readFile("/proc/net/tcp", "utf8")).trim().split("\n").slice(1);
  const established = rows.map((row) => row.trim().split(/\s+/)).filter(([, , , state]) => state === "01");
  const addresses = new Set(
    established.flatMap(([, local = ""]) => {
      const [address = "", port = ""] = local.split(":");
      return Number.parseInt(port, 16) === 8546 ? [Buffer.from(address, "hex").reverse().join(".")] : [];
    }),
  );
  return pods.filter(({ address }) => addresses.has(address)).map(({ name }) => name);
}

/**
 * Deletes the validators that clients listen to, and then stops another one. Expects that all clients hear of new
 * blocks again. In the end all validators run.
 */
export async function loseValidatorsOfSubscribers(coracle: Installation, load: NodeJS.Require): Promise<void> {
  const summary: Summary = JSON.parse(await coracle.ok("coracle status mezo --json"));
  const { host, port } = summary.addresses.find(({ service }) => service === "mezo-rpc-ws")!;
  const blocks: Record<string, number> = {};
  const open = Object.entries(feeds).map(([name, start]) =>
    start(load, `ws://${host}:${port}`, () => {
      blocks[name] = (blocks[name] ?? 0) + 1;
    }),
  );
  /** Waits until each feed has received `count` more blocks. */
  const moreBlocks = async (count: number) => {
    const before = { ...blocks };
    const min = () => Math.min(...Object.keys(feeds).map((name) => (blocks[name] ?? 0) - (before[name] ?? 0)));
    await expect.poll(min, SOON).toBeGreaterThanOrEqual(count);
  };
  try {
    await moreBlocks(1);
    const first = await listeningTo(summary);
    await coracle.ok(`kubectl delete pod ${first.join(" ")}`);
    await moreBlocks(2);
    const second = await listeningTo(summary);
    expect(second).not.toEqual(first);
    const others = summary.pods.filter(
      ({ name }) => /^mezo-node-\d/.test(name) && ![...first, ...second].includes(name),
    );
    const set = others[0]!.name.replace(/-0$/, "");
    await coracle.ok(`kubectl scale statefulset ${set} --replicas=0`);
    // Validators take turns, so the missing one's turn is among these blocks. If the first one is not back yet, the
    // chain waits for it.
    await moreBlocks(6);
    expect(await listeningTo(summary)).toEqual(second);
    await coracle.ok(`kubectl scale statefulset ${set} --replicas=1`);
    for (const { name } of summary.pods.filter((pod) => /^mezo-node-\d/.test(pod.name)))
      await coracle.ok(`kubectl rollout status statefulset/${name.replace(/-0$/, "")} --timeout=240s`);
  } finally {
    for (const feed of open) feed.stop();
  }
}
