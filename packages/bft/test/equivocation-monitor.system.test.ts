import { join } from "node:path";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it } from "vitest";
import { type Bft, createKey, type EquivocationMonitor, nodeIdOf, openBft, watchValidators } from "../src/index.ts";

const [validatorKey, nodeKey] = [1, 2].map((n) => createKey(Buffer.alloc(32, n))) as [
  ReturnType<typeof createKey>,
  ReturnType<typeof createKey>,
];
const peer = nodeIdOf(nodeKey.publicKey);
const application = {
  prepareProposal: async () => Buffer.from("block"),
  processProposal: async () => ({ accept: true }),
  commit: async () => ({ appHash: Buffer.alloc(0) }),
};

const dir = tempDir(beforeEach, afterEach);
let node: Bft | undefined;
let witness: EquivocationMonitor;
beforeEach(async () => {
  witness = watchValidators({
    chainId: "test",
    validators: [validatorKey.publicKey],
    peers: [peer],
    locate: () => (node ? { host: "127.0.0.1", port: node.port } : undefined),
  });
});
afterEach(() => Promise.all([witness.stop(), node?.stop()]));

async function start(name: string): Promise<Bft> {
  node = await openBft({
    dir: join(dir, name),
    genesis: { chainId: "test", validators: [{ publicKey: validatorKey.publicKey, power: 1 }] },
    application,
    nodeKey,
    validatorKey,
    listen: { host: "127.0.0.1", port: 0 },
    timing: { pauseMs: 20, tickMs: 10 },
  });
  await node.start();
  return node;
}

it("the monitor sees every signature, and reports two by one key for the same height, round and type", async () => {
  const first = await start("first");
  await expect.poll(() => witness.heard.get(validatorKey.publicKey) ?? 0).toBeGreaterThan(5);
  const { height } = first.status();
  const blocks = await witness.decided(peer, 1, height);
  expect(blocks).toHaveLength(height);
  expect(blocks.map(({ commit }) => commit.height)).toEqual(blocks.map((_, n) => n + 1));
  expect(witness.contradictions).toEqual([]);
  await first.stop();
  expect(await first.ended).toBeUndefined();

  // The same key on an empty disk. No other node is running that could show the validator what it has signed.
  await start("second");
  await expect.poll(() => witness.contradictions.length).toBeGreaterThan(0);
  const [{ validator, texts } = { validator: "", texts: [] }] = witness.contradictions;
  expect(validator).toBe(validatorKey.publicKey);
  expect(texts[0]?.split("\n").slice(0, 3)).toEqual(texts[1]?.split("\n").slice(0, 3));
});
