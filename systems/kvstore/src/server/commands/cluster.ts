/** CLUSTER, READONLY and related commands. Without the setting SHARDS, they answer like a standalone Redis. */
import {
  MAX_REPLY_BYTES,
  NOT_AN_INTEGER,
  OK,
  type Reply,
  ReplyError,
  TOO_LARGE_A_REPLY,
  VerbatimString,
} from "../../reply.ts";
import { SLOTS, slotOf } from "../../shards/slot.ts";
import type { Shards } from "../../shards/types.ts";
import { parseInteger } from "../../store/encoding/numbers.ts";
import type { ReadableKeyspace } from "../../store/keyspace.ts";
import { chargeMemory, exemptFromMemoryLimit, OBJECT_BYTES } from "../../store/meter.ts";
import { activeShards } from "../backend.ts";
import { type Layout, layoutOf } from "../cluster/layout.ts";
import { infoText, nodeIdOf, nodeLine, nodesOf, shardIdOf, shardsReply, slotsReply } from "../cluster/reports.ts";
import { type Args, at, keyword, type ReadCommand } from "../command.ts";
import type { SessionCommand } from "../session/command.ts";
import { answerReads } from "../session/reads.ts";
import type { Session } from "../session/session.ts";
import { container, type Subcommands } from "./container.ts";

const NO_CLUSTER = new ReplyError("ERR This instance has cluster support disabled");
/** In a transaction, these full scans would block the event loop. */
const WALK_IN_MULTI = new ReplyError("ERR the keys of a slot can't be counted or listed inside MULTI");

type Handler = (session: Session, args: Args, shards: Shards) => Reply | Promise<Reply>;

const withLayout =
  (reply: (layout: Layout, session: Session, args: Args, shards: Shards) => Reply): Handler =>
  (session, args, shards) =>
    reply(layoutOf(shards, session), session, args, shards);

const nodesText = ({ id, shards }: Layout): Reply =>
  new VerbatimString(shards.flatMap((shard) => nodesOf(shard).map((node) => `${nodeLine(node, id)}\n`)).join(""));

function replicas({ id, shards }: Layout, _: Session, [, nodeId]: Args): Reply {
  const nodes = shards.flatMap(nodesOf);
  const found = nodes.find((node) => node.id === String(nodeId));
  if (!found) return new ReplyError(`ERR Unknown node ${nodeId?.toString("utf8", 0, 128)}`);
  if (found.master !== undefined) return new ReplyError("ERR The specified node is not a master");
  return nodes.filter(({ master }) => master === found.id).map((node) => nodeLine(node, id));
}

function walkSlot(space: ReadableKeyspace, args: Args): Reply {
  const [slot, limit] = [Number(String(args[1])), args[2] && Number(String(args[2]))];
  const keys: Buffer[] = [];
  let [count, sizeBytes] = [0, 0];
  for (const { key } of exemptFromMemoryLimit(space.range({}))) {
    if (count === limit) break;
    if (slotOf(key) !== slot) continue;
    count++;
    if (limit === undefined) continue;
    sizeBytes += key.length;
    if (sizeBytes > MAX_REPLY_BYTES) return TOO_LARGE_A_REPLY;
    chargeMemory(key.length + OBJECT_BYTES);
    keys.push(Buffer.from(key));
  }
  return limit === undefined ? count : keys;
}

/** Keys are not stored by their slots, so this walks over all of them, as KEYS does. */
const SLOT_WALK: ReadCommand = { kind: "read", name: "cluster", arity: -3, summary: "", run: walkSlot };

/** COUNTKEYSINSLOT slot, or GETKEYSINSLOT slot count */
const keysInSlot: Handler = (session, args, shards) => {
  const isCount = args.length === 2;
  const [slot, limit] = [parseInteger(at(args, 1)), isCount ? 0n : parseInteger(at(args, 2))];
  if (slot === undefined || limit === undefined) return NOT_AN_INTEGER;
  if (slot < 0n || slot >= SLOTS || limit < 0n)
    return new ReplyError(isCount ? "ERR Invalid slot" : "ERR Invalid slot or number of keys");
  if (shards.route(Number(slot), false).kind !== "serve") return isCount ? 0 : [];
  if (session.transaction.isExecuting) return WALK_IN_MULTI;
  const call = { kind: "read", command: SLOT_WALK, name: SLOT_WALK.name, args, isPlain: false } as const;
  return new Promise((resolve, reject) => answerReads(session, [call], ([reply]) => resolve(reply ?? null), reject));
};

const SUPPORTED: Subcommands<Handler> = {
  COUNTKEYSINSLOT: { arity: 3, run: keysInSlot },
  GETKEYSINSLOT: { arity: 4, run: keysInSlot },
  INFO: {
    arity: 2,
    run: withLayout(
      (layout, _, __, shards) => new VerbatimString(infoText(layout, shards.progress().slotsUnavailable)),
    ),
  },
  KEYSLOT: { arity: 3, run: (_, args) => slotOf(at(args, 1)) },
  MYID: { arity: 2, run: ({ server }) => nodeIdOf(server.backend.log.status().id) },
  MYSHARDID: { arity: 2, run: (_, __, { topology }) => shardIdOf(topology.shard) },
  NODES: { arity: 2, run: withLayout(nodesText) },
  REPLICAS: { arity: 3, run: withLayout(replicas) },
  SHARDS: {
    arity: 2,
    run: withLayout((layout, { server }) => shardsReply(layout, server.backend.log.status().applied.index)),
  },
  SLAVES: { arity: 3, run: withLayout(replicas) },
  SLOTS: { arity: 2, run: withLayout(slotsReply) },
  // Only kvstore has these two.
  LAYOUT: { arity: 2, run: withLayout((layout) => JSON.stringify(layout)) },
  PROGRESS: { arity: 2, run: (_, __, shards) => JSON.stringify(shards.progress()) },
};

/** Maps the advice in the error message to the subcommands that get it, each with its arity. */
const UNSUPPORTED: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  "kvstore assigns and moves slots itself. Change the setting SHARDS, or run: coracle scale kvstore --shards N": {
    ...{ ADDSLOTS: -3, ADDSLOTSRANGE: -4, DELSLOTS: -3, DELSLOTSRANGE: -4, FLUSHSLOTS: 2, SETSLOT: -4 },
  },
  "members find each other through Kubernetes. Add or remove their pods": {
    ...{ FORGET: 3, MEET: -4, REPLICATE: 3, RESET: -2 },
  },
  "send FAILOVER to the shard's primary, or run: kvstore switchover --to POD": { FAILOVER: -2 },
  "the owners of slots and their epochs are written in the shards' logs, and need no care": {
    ...{ BUMPEPOCH: 2, SAVECONFIG: 2, "SET-CONFIG-EPOCH": 3 },
  },
  "there is no gossip. CLUSTER PROGRESS tells which shards are reachable": { "COUNT-FAILURE-REPORTS": 3, LINKS: 2 },
};

const refusals: Subcommands<Handler> = Object.fromEntries(
  Object.entries(UNSUPPORTED).flatMap(([advice, arities]) =>
    Object.entries(arities).map(([name, arity]) => {
      const refusal = new ReplyError(`ERR CLUSTER ${name} is not supported: ${advice}`);
      return [name, { arity, flags: name === "LINKS" ? [] : ["admin" as const], run: () => refusal }];
    }),
  ),
);

/** HELP lists only the supported subcommands. */
const subcommands: Subcommands<Handler> = { ...container("cluster", SUPPORTED).subcommands, ...refusals };

const command = (definition: Omit<SessionCommand, "kind" | "run">, run: Handler): SessionCommand => ({
  ...definition,
  kind: "session",
  run: (session, args) => {
    const shards = activeShards(session.server.backend);
    return shards ? run(session, args, shards) : NO_CLUSTER;
  },
});

const CONNECTION_COMMAND = { arity: 1, group: "connection", flags: ["fast"] } as const;

/** Without shards, these matter only after CLIENT CAPA redirect. */
const readModeCommand = (name: "readonly" | "readwrite", summary: string): SessionCommand => ({
  ...CONNECTION_COMMAND,
  kind: "session",
  name,
  summary,
  run: ({ client, server }) => {
    if (!activeShards(server.backend) && !client.followsRedirects) return NO_CLUSTER;
    client.isReadonly = name === "readonly";
    return OK;
  },
});

export const CLUSTER_COMMANDS: readonly SessionCommand[] = [
  command(
    { name: "cluster", arity: -2, summary: "Tells about shards and slots.", subcommands, asRead: () => SLOT_WALK },
    (session, args, shards) => subcommands[keyword(args[0])]?.run(session, args, shards) ?? null,
  ),
  command({ ...CONNECTION_COMMAND, name: "asking", summary: "Does nothing, since no reply is ever ASK." }, () => OK),
  readModeCommand("readonly", "Lets a replica answer this connection's reads."),
  readModeCommand("readwrite", "Ends READONLY."),
];
