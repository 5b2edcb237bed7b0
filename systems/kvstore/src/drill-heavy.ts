/** Expensive requests for `coracle drill kvstore --fault heavy`. They are within the limits of the default settings. */
import type { HeavyWork } from "@coracle/drill";
import type { Client } from "./client/client.ts";

type Command = readonly (string | Uint8Array)[];
/** Runs `work` on a new connection to the primary. */
type Connect = (work: (client: Client) => Promise<void>) => Promise<void>;
/** `key` adds the drill's prefix. */
type Commands = (key: (name: string | number) => string) => Iterable<Command>;

const KEYS = 1_000_000;
const MEMBERS = 200_000;
/** How many keys or members one command has. */
const BATCH = 100_000;
const VALUE_BYTES = 15 << 20;
const LARGE_KEYS = ["value", "bits", "list", "copy", "scores", "union"];

/** Builds each command only when it is sent, since they are large. */
function* batches(total: number, head: Command, wordsOf: (n: number) => Command): Iterable<Command> {
  for (let first = 0; first < total; first += BATCH)
    yield [...head, ...Array.from({ length: BATCH }, (_, n) => wordsOf(first + n)).flat()];
}

const times = (count: number, command: Command): Command[] => Array.from({ length: count }, () => command);

const deleteKeys: Commands = (key) => batches(KEYS, ["DEL"], (n) => [key(n)]);
const deleteLarge: Commands = (key) => LARGE_KEYS.map((name) => ["DEL", key(name)]);

const REQUESTS: Readonly<Record<string, Commands>> = {
  "MSET of 100,000 keys, ten times": (key) => batches(KEYS, ["MSET"], (n) => [key(n), "v"]),
  "KEYS over 1,000,000 keys": (key) => [["KEYS", `*${key("none")}`]],
  "SET and GET of 15 MiB": (key) => [
    ["SET", key("value"), Buffer.alloc(VALUE_BYTES, "v")],
    ["GET", key("value")],
  ],
  "BITOP and BITCOUNT of 15 MiB": (key) => [
    ["BITOP", "NOT", key("bits"), key("value")],
    ["BITCOUNT", key("bits")],
  ],
  "RPUSH and COPY of a list of 50 MiB": (key) => [
    ...times(5, ["RPUSH", key("list"), ...Array<Buffer>(1024).fill(Buffer.alloc(10 << 10, "e"))]),
    ["COPY", key("list"), key("copy")],
  ],
  "ZADD of 100,000 members, twice": (key) => batches(MEMBERS, ["ZADD", key("scores")], (n) => [`${n % 997}`, `m${n}`]),
  "ZUNIONSTORE of 200,000 members": (key) => [["ZUNIONSTORE", key("union"), "2", key("scores"), key("scores")]],
  "ZRANGE of 200,000 members": (key) => [["ZRANGE", key("union"), "0", "-1", "WITHSCORES"]],
  "DEL of those values": deleteLarge,
  "DEL of 100,000 keys, ten times": deleteKeys,
};

export function heavyWork(prefix: string, connect: Connect): HeavyWork {
  const send = (commands: Commands): Promise<void> =>
    connect(async (client) => {
      for (const command of commands((name) => prefix + name)) await client.callAll([command]);
    });
  return {
    requests: Object.entries(REQUESTS).map(([name, commands]) => ({ name, send: () => send(commands) })),
    cleanUp: () => send(deleteLarge).then(() => send(deleteKeys)),
  };
}
