import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createEndpoint } from "@coracle/wire";
import { expect, it, onTestFinished } from "vitest";
import { MAX_FETCHED } from "../src/core/gossip.ts";
import { createBlock } from "../src/core/sign-bytes.ts";
import { createValidators } from "../src/core/validators.ts";
import { BlockStore } from "../src/driver/block-store.ts";
import { decodeMessage, encodeMessage } from "../src/driver/codec.ts";
import { crypto, identityOf } from "../src/driver/keys.ts";
import { PROTOCOL } from "../src/driver/peers.ts";
import { createKey, nodeIdOf, openBft } from "../src/index.ts";

const HEIGHT = 100;
const [nodeKey, peerKey] = [createKey(), createKey()];
const genesis = { chainId: "test", validators: [{ publicKey: nodeKey.publicKey, power: 1 }] };

/** A node doesn't check the blocks on its own disk, so these need no signatures. */
function storedAt(height: number) {
  const validators = createValidators(genesis.validators);
  const before = { height: height - 1, hash: "", time: 0, appHash: "", validators, lastValidators: validators };
  const parts = { time: height, proposer: nodeKey.publicKey, evidence: [], payload: Buffer.from("block") };
  return { block: createBlock(crypto, before, parts), commit: { height, round: 0, hash: "", signatures: [] }, before };
}

it("a peer that is far behind is sent at most MAX_FETCHED blocks per request", async () => {
  const dir = await mkdtemp(join(tmpdir(), "bft-serving-"));
  const store = await BlockStore.open(dir, 1, HEIGHT);
  await Promise.all(Array.from({ length: HEIGHT }, (_, index) => store.append(storedAt(index + 1))));
  await store.close();
  const application = { commit: async () => ({ appHash: Buffer.alloc(0) }) };
  const listen = { host: "127.0.0.1", port: 0 };
  const node = await openBft({ dir, genesis, application, nodeKey, listen, timing: { tickMs: 10 } });
  const heights: number[] = [];
  let hasAsked = false;
  const peer = createEndpoint({
    protocol: PROTOCOL,
    cluster: genesis.chainId,
    id: nodeIdOf(peerKey.publicKey),
    listen: false,
    proof: identityOf(peerKey),
    handlers: {
      message: (from, bytes) => {
        const message = decodeMessage(bytes);
        if (message.type === "decided") heights.push(message.block.header.height);
        if (message.type !== "status" || (hasAsked && heights.length === 0)) return;
        // The newest block shows where the first answer has ended.
        peer.send(from, encodeMessage({ type: "ask-decided", height: hasAsked ? HEIGHT : 1 }));
        hasAsked = true;
      },
    },
  });
  onTestFinished(async () => {
    await peer.stop();
    await node.stop();
    await rm(dir, { recursive: true });
  });
  await node.start();
  peer.setPeers([{ id: nodeIdOf(nodeKey.publicKey), ...listen, port: node.port }]);
  await expect.poll(() => heights).toContain(HEIGHT);
  expect(heights.indexOf(HEIGHT)).toBe(MAX_FETCHED);
});
