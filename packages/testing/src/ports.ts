/**
 * Ports for programs that must be told theirs before they start. Whatever can listen on port 0 does that instead.
 *
 * A port that the system chose and that was closed again may be taken at once by any other listener on port 0, or by an
 * outgoing connection. So these come from below the range that systems choose from, each of Vitest's workers has a
 * block of its own, and a worker cycles through its block before it reuses a port.
 */
import { randomInt } from "node:crypto";
import { createServer } from "node:net";

const FIRST_PORT = 10_000;
const BLOCK_SIZE = 1_000;
const BLOCKS = 8;

const block = FIRST_PORT + BLOCK_SIZE * (Number(process.env.VITEST_POOL_ID ?? 0) % BLOCKS);
/** A random start, because another test run on this machine uses the same blocks. */
let next = randomInt(BLOCK_SIZE);

/** A port on which nobody listens at 127.0.0.1. */
export async function freePort(): Promise<number> {
  for (let tried = 0; tried < BLOCK_SIZE; tried++) {
    const port = block + (next++ % BLOCK_SIZE);
    if (await isFree(port)) return port;
  }
  throw new RangeError(`All ports from ${block} to ${block + BLOCK_SIZE - 1} are in use.`);
}

/** As many different free ports. */
export const freePorts = (count: number): Promise<number[]> => Promise.all(Array.from({ length: count }, freePort));

const isFree = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const probe = createServer().once("error", () => resolve(false));
    probe.listen(port, "127.0.0.1", () => probe.close(() => resolve(true)));
  });
