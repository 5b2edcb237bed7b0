/**
 * Ports for programs that must be told theirs before they start. Whatever can listen on port 0 does that instead.
 *
 * A port that the system chose and that was closed again may be taken at once by any other listener on port 0, or by an
 * outgoing connection. So these come from below the range that systems choose from. Each process claims a block of its
 * own, and cycles through it before it reuses a port.
 */
import { randomInt } from "node:crypto";
import { createServer, type Server } from "node:net";

/** Above 10080, to which `fetch` refuses to connect. */
const FIRST_PORT = 11_000;
const BLOCK_SIZE = 600;
const SLOTS = 14;

let slot: Promise<number> | undefined;
/** A random start, because a server of the block's previous owner may still be ending. */
let next = randomInt(BLOCK_SIZE);

/**
 * A number from 0 to 13 that no other process on this machine has while this one runs. It is held by listening on the
 * first port of its block. `VITEST_POOL_ID` won't do: Vitest may give two workers the same, and so does another run.
 */
export function processSlot(): Promise<number> {
  slot ??= claimSlot();
  return slot;
}

async function claimSlot(): Promise<number> {
  for (let number = 0; number < SLOTS; number++) if ((await tryListen(blockOf(number)))?.unref()) return number;
  throw new RangeError(`${SLOTS} other test processes hold all blocks of ports. End some of them.`);
}

const blockOf = (number: number): number => FIRST_PORT + BLOCK_SIZE * number;

/** A port on which nobody listens at 127.0.0.1. */
export async function freePort(): Promise<number> {
  const block = blockOf(await processSlot());
  for (let tried = 0; tried < BLOCK_SIZE; tried++) {
    const port = block + (next++ % BLOCK_SIZE);
    const probe = await tryListen(port);
    if (probe) return new Promise((resolve) => probe.close(() => resolve(port)));
  }
  throw new RangeError(`All ports from ${block} to ${block + BLOCK_SIZE - 1} are in use.`);
}

/** As many different free ports. */
export const freePorts = (count: number): Promise<number[]> => Promise.all(Array.from({ length: count }, freePort));

const tryListen = (port: number): Promise<Server | undefined> =>
  new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy()).once("error", () => resolve(undefined));
    server.listen(port, "127.0.0.1", () => resolve(server));
  });
