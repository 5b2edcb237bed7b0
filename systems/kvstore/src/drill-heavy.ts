/** Expensive requests for `coracle drill kvstore --fault heavy`. They are within the limits of the default settings. */
import { DrillError, type HeavyWork } from "@coracle/drill";
import { type Client, formatReply } from "./client/client.ts";
import { humanBytes } from "./server/info/fields.ts";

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
/** The requests store about 220 MiB. The rest is for what others write meanwhile. */
const HEADROOM_BYTES = 384 << 20;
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

/** At `maxmemory`, the drill's keys would evict those of users, or get their writes refused. */
async function checkHeadroom(client: Client): Promise<void> {
  const info = formatReply(await client.call("INFO", "memory"));
  const field = (name: string): number => Number(new RegExp(`^${name}:(\\d+)`, "m").exec(info)?.[1] ?? 0);
  if (field("maxmemory") === 0) return;
  if (field("dataset_counting") > 0)
    throw new DrillError("impossible", "the primary is still counting how much room is left below maxmemory");
  const room = Math.max(0, field("maxmemory") - field("used_memory_dataset"));
  if (room < HEADROOM_BYTES)
    throw new DrillError(
      "impossible",
      `it needs ${humanBytes(HEADROOM_BYTES)} below maxmemory, and ${humanBytes(room)} are left`,
    );
}

/** Rejects with `impossible` if the store has no room for it. */
export async function heavyWork(prefix: string, connect: Connect): Promise<HeavyWork> {
  await connect(checkHeadroom);
  const send = (commands: Commands): Promise<void> =>
    connect(async (client) => {
      for (const command of commands((name) => prefix + name)) await client.callAll([command]);
    });
  return {
    requests: Object.entries(REQUESTS).map(([name, commands]) => ({ name, send: () => send(commands) })),
    cleanUp: () => send(deleteLarge).then(() => send(deleteKeys)),
  };
}
