/** The steps that are measured, and the keys of an ordinary application. Each key follows from its number. */
import { hash } from "node:crypto";
import { Client } from "../../systems/kvstore/dist/index.js";

export const STEPS = {
  restore: "restore after the loss of all disks",
  backup: "base backup",
  disk: "new disk",
  import: "import of an RDB file",
  verify: "`coracle verify`",
} as const;

export type Step = keyof typeof STEPS;

const DAY_SECONDS = 86_400;
const KEYS_PER_BATCH = 1000;
const CHECKED_KEYS = 2000;
const SORTED_SETS = 10;

/** The sorted sets and the stream. */
export const EXTRA_KEYS = SORTED_SETS + 1;

function keyOf(number: number) {
  const random = hash("sha512", `${number}`);
  const id = random.slice(0, 24);
  if (number % 10 === 0) {
    const [key, value] = [`user:${id}`, `${random.slice(24, 40)}@example.com`];
    return {
      write: ["HSET", key, "email", value, "plan", "free", "visits", `${number}`],
      read: ["HGET", key, "email"],
      value,
    };
  }
  const key = `session:${id}`;
  const value = `{"token":"${random.slice(24, 88)}","csrf":"${random.slice(88)}","locale":"en-GB","roles":["customer"],"user":"${`${number}`.padStart(17, "0")}"}`;
  const ttl = DAY_SECONDS + (Number.parseInt(random.slice(-8), 16) % (6 * DAY_SECONDS));
  return { write: ["SET", key, value, ...(number % 3 === 0 ? [] : ["EX", `${ttl}`])], read: ["GET", key], value };
}

export const connectTo = (port: number, host = "127.0.0.1") => Client.open({ host, port, timeoutMs: 3_600_000 });

export async function fill(port: number, keys: number, host?: string): Promise<void> {
  await using client = await connectTo(port, host);
  for (let first = 0; first < keys; first += KEYS_PER_BATCH) {
    const writes = Array.from({ length: Math.min(KEYS_PER_BATCH, keys - first) }, (_, at) => keyOf(first + at).write);
    for (let set = 0; set < SORTED_SETS; set++)
      writes.push(
        ["ZADD", `ranking:${set}`, `${first}`, `player:${first}`],
        ["XADD", "events", "*", "order", `${first + set}`],
      );
    await client.callAll(writes);
  }
}

/** Rejects unless an even sample of the keys has its values. */
export async function checkSample(client: Client, keys: number): Promise<void> {
  const sample = Array.from({ length: CHECKED_KEYS }, (_, at) =>
    keyOf((at + Math.floor((at * keys) / CHECKED_KEYS)) % keys),
  );
  const replies = await client.callAll(sample.map(({ read }) => read));
  const wrong = sample.find(({ value }, at) => String(replies[at]) !== value);
  if (wrong) throw new RangeError(`${wrong.read.join(" ")} has a wrong answer.`);
}
