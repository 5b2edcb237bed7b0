/** The example in the package's README. It is compiled here, and `readme.system.test.ts` checks that both are the same. */

import { type Application, createKey, openBft } from "../src/index.ts";

/** A list of words. A real application keeps its state on the disk, with the height it belongs to. */
class Words implements Application {
  readonly words: string[] = [];
  #height = 0n;

  async prepareProposal({ height }: { height: bigint }) {
    return Buffer.from(`word ${height}`);
  }

  async processProposal(payload: Uint8Array) {
    return { accept: payload.length < 100, reason: "too long" };
  }

  async commit(payload: Uint8Array, { height }: { height: bigint }) {
    // After a crash the last block comes again.
    if (height > this.#height) this.words.push(Buffer.from(payload).toString());
    this.#height = height;
    return { appHash: Buffer.from(String(this.words.length)) };
  }
}

export async function example(dir: string): Promise<readonly string[]> {
  const application = new Words();
  const validatorKey = createKey(); // keep its secret: createKey(secret)
  const node = await openBft({
    dir,
    application,
    validatorKey,
    nodeKey: createKey(),
    // The same at every node. One validator decides alone; four go on without any one of them.
    genesis: { chainId: "words", validators: [{ publicKey: validatorKey.publicKey, power: 10 }] },
    listen: { host: "127.0.0.1", port: 0 },
    peers: [], // "id@host:port", the id by nodeIdOf(nodeKey.publicKey)
    timing: { pauseMs: 10 },
  });
  await node.start();
  while (application.words.length < 2) await new Promise((resolve) => setTimeout(resolve, 5));
  await node.stop();
  return application.words.slice(0, 2);
}
