/** Turns a table of templates into a suite of the sweep. */
import { fixed } from "../harness/report.ts";
import { type Batch, SIZES, type Size, type Suite, type Workload } from "../harness/sweep.ts";
import { compareReplies, errorIn } from "./replies.ts";
import type { RedisServer } from "./servers.ts";
import { commandsIn, expand, inBatches, type Table, type TableRow, type Words } from "./template.ts";

export interface RedisWorkload extends Workload<RedisServer, string> {
  commands(server: RedisServer, batch: Batch): Words[];
}

export interface RedisSuite extends Suite<RedisServer, string> {
  readonly workloads: readonly RedisWorkload[];
}

/** The commands that look at a server, configure it or move its keys, and those that only kvstore's own client sends. */
const FOR_TOOLS =
  /^(ACL|CLIENT|COMMAND|CONFIG|COPY|DUMP|FUNCTION|INFO|KEYS|LASTSAVE|LATENCY|MEMORY|MODULE|MOVE|OBJECT|PUBSUB|READRANGE|RESTORE|ROLE|SCRIPT|SLOWLOG|STATUS|SWAPDB|XINFO)\b|FLUSH/;

const OTHER_WRITES = inBatches("MSET", 200, (i) => `other:${i} value`);

async function sendChecked({ send }: RedisServer, commands: readonly Words[]): Promise<string> {
  const replies = await send(commands);
  const error = errorIn(replies);
  if (error) throw new RangeError(`${commands.at(-1)?.[0]}, or a command before it, was refused: ${error}`);
  return replies;
}

export function suiteOf({ name, unit, sizes, words, fill, rewrite, rows }: Table, scale: number): RedisSuite {
  const [small = 0, usual = small] = sizes.map((size) => Math.ceil(size * scale));
  const counts = { small, usual, tenfold: 10 * usual };
  const measured: readonly Size[] = sizes.length > 1 ? SIZES : ["usual"];
  return {
    name,
    sizes: Object.fromEntries(measured.map((size) => [size, `${fixed(counts[size])} ${unit}`])),
    workloads: rows.map((row) => workloadOf(row, counts, words)),
    fill: (server, size) => sendChecked(server, [["FUNCTION", "FLUSH"], ["FLUSHALL"], ...fill(counts[size])]),
    ...(rewrite && { write: (server, size) => sendChecked(server, [...OTHER_WRITES, ...rewrite(counts[size])]) }),
  };
}

function workloadOf(row: TableRow, counts: Record<Size, number>, words: Table["words"]): RedisWorkload {
  const [growth, template, { replies, before, peer = template, payload, maxCalls } = {}] = row;
  let allWords = words;
  const commands: RedisWorkload["commands"] = ({ isPeer }, batch) =>
    expand(isPeer ? peer : template, batch, counts[batch.size], allWords);
  return {
    name: template,
    growth,
    maxCalls,
    isForTools: FOR_TOOLS.test(template),
    commands,
    async prepare(server, batch) {
      if (before) await sendChecked(server, expand(before, batch, counts[batch.size], words));
      if (!payload) return;
      const reply = await sendChecked(server, commandsIn(payload));
      allWords = { ...words, payload: reply.slice(reply.indexOf("\n") + 1, -2) };
    },
    run: (server, batch) => server.send(commands(server, batch)),
    check: (ours, peers) => compareReplies(ours, peers, replies),
  };
}
