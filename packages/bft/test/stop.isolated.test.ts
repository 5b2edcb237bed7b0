import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { createKey, openBft } from "../src/index.ts";

it.each([
  ["start", "stop"],
  ["stop", "start"],
])("%s and %s at once leave no timer and no listener", async (first, second) => {
  const dir = await mkdtemp(join(tmpdir(), "bft-stop-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  onTestFinished(() => void vi.useRealTimers());
  const nodeKey = createKey();
  const genesis = { chainId: "test", validators: [{ publicKey: nodeKey.publicKey, power: 1 }] };
  const node = await openBft({ dir, genesis, application: {}, nodeKey, listen: { host: "127.0.0.1", port: 0 } });
  await Promise.all([node[first](), node[second]()]);
  expect({ timers: vi.getTimerCount(), port: node.port }).toEqual({ timers: 0, port: 0 });
});
