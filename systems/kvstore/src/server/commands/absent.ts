/**
 * Commands about clusters and modules. The answers are those of a Redis without cluster mode and without modules.
 * Clients ask to find out what a server has.
 */
import { type Reply, ReplyError } from "../../reply.ts";
import type { SessionCommand } from "../command.ts";
import { container } from "./container.ts";

const NO_CLUSTER = new ReplyError("ERR This instance has cluster support disabled");

/** CLUSTER's subcommands with their number of words. */
const CLUSTER: Readonly<Record<string, number>> = {
  ...{ ADDSLOTS: -3, ADDSLOTSRANGE: -4, BUMPEPOCH: 2, "COUNT-FAILURE-REPORTS": 3, COUNTKEYSINSLOT: 3, DELSLOTS: -3 },
  ...{ DELSLOTSRANGE: -4, FAILOVER: -2, FLUSHSLOTS: 2, FORGET: 3, GETKEYSINSLOT: 4, HELP: 2, INFO: 2, KEYSLOT: 3 },
  ...{ LINKS: 2, MEET: -4, MYID: 2, NODES: 2, REPLICAS: 3, REPLICATE: 3, RESET: -2, SAVECONFIG: 2 },
  ...{ "SET-CONFIG-EPOCH": 3, SETSLOT: -4, SHARDS: 2, SLAVES: 3, SLOTS: 2 },
};

const command = (row: Omit<SessionCommand, "kind">): SessionCommand => ({ ...row, kind: "session" });

const clusterOnly = (name: string, summary: string): SessionCommand =>
  command({ name, arity: 1, summary, run: () => NO_CLUSTER });

export const ABSENT_COMMANDS: readonly SessionCommand[] = [
  command({
    name: "cluster",
    arity: -2,
    summary: "Answers that there is no Redis Cluster.",
    subcommands: Object.fromEntries(Object.entries(CLUSTER).map(([name, arity]) => [name, { arity }])),
    run: () => NO_CLUSTER,
  }),
  clusterOnly("asking", "Is for Redis Cluster only."),
  clusterOnly("readonly", "Is for Redis Cluster only."),
  clusterOnly("readwrite", "Is for Redis Cluster only."),
  command({
    name: "module",
    arity: -2,
    summary: "Lists modules; there are none.",
    ...container("module", { LIST: { arity: 2, run: (): Reply => [] } }),
  }),
];
