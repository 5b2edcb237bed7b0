/** The systems under a CPU quota: how each is started, written to, and told to change its leader. */
import { execFile } from "node:child_process";
import { connect } from "node:net";
import { resolve } from "node:path";
import { promisify } from "node:util";
import { eventually } from "@coracle/testing";
import type { ProcessGroup } from "../../systems/kvstore/dist/testing/process-group.js";
import { HOST, startKvstore, startValkey } from "../kvstore/systems.ts";
import { podProcesses, startBenchCluster } from "../parts/cluster.ts";
import { callRedis } from "../parts/redis.ts";
import { Caller, PUT, putOf } from "../whitewater/load.ts";
import { endpointsOf, programOf, type System, startEtcd, startWhitewater, V3 } from "../whitewater/servers.ts";
import type { Writer } from "./clients.ts";

export interface Contender {
  readonly pids: readonly number[];
  /** Does not wait for the connection. Like a Service, it knows where the primary is. */
  connect(client: number): Promise<Writer>;
  switchover(): Promise<unknown>;
}

const SCRIPT = "local n = redis.call('INCR', KEYS[1])\nreturn redis.call('PEXPIRE', KEYS[1], 60000 + n)";
const VALUE = "v".repeat(100);

/** A failure is the first word of the reply, the code of the socket's error, or `closed` for an orderly end. */
function redisWriter(port: number, client: number, host = HOST): Writer {
  const words = client % 2 ? ["EVAL", SCRIPT, "1", `n:${client}`] : ["SET", `s:${client}`, VALUE];
  const request = `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;
  let settle = (_failure: string | undefined): void => {};
  const expected = client % 2 ? ":1\r\n" : "+OK\r\n";
  const socket = connect({ host, port, noDelay: true })
    .on("data", (reply) => settle(String(reply) === expected ? undefined : String(reply).split(/\s/)[0]))
    .on("error", (error: NodeJS.ErrnoException) => settle(error.code ?? error.message))
    .on("close", () => settle("closed"));
  const write = () =>
    new Promise<string | undefined>((resolve) => {
      settle = resolve;
      socket.write(request);
    });
  return { write, close: () => socket.destroy() };
}

export async function kvstore(checkout: string): Promise<Contender> {
  const load = (path: string) => import(resolve(checkout, "systems/kvstore/dist", path));
  const { switchover } = await load("cli/switchover.js");
  const Group: typeof ProcessGroup = (await load("testing/process-group.js")).ProcessGroup;
  const canRelay = "switchoverDrainSeconds" in (await load("node/settings.js")).SETTINGS;
  class RelayingGroup extends Group {
    constructor(options: ConstructorParameters<typeof Group>[0]) {
      super({ ...options, flags: [...(options.flags ?? []), "--switchover-drain-seconds", "10"] });
    }
  }
  let { group, pids, port } = await startKvstore("sync", 3, canRelay ? RelayingGroup : Group);
  return {
    pids,
    async connect(client) {
      port = (await group.holder())?.port ?? port;
      return redisWriter(port, client);
    },
    switchover: () => switchover({ host: HOST, port, timeoutMs: 10_000 }),
  };
}

/** In the pods of an embedded cluster, with their probes and labels, and reached through its proxy. */
export async function kvstoreBehindService(): Promise<Contender> {
  const cluster = await startBenchCluster({});
  await cluster.coracle("up", "kvstore");
  const { spec } = JSON.parse(await cluster.kubectl("get", "service", "-n", "kvstore", "kvstore-master", "-o", "json"));
  return {
    pids: podProcesses(cluster, (args) => args.includes("server")),
    connect: async (client) => redisWriter(spec.ports[0].port, client, spec.clusterIP),
    switchover: () => cluster.coracle("switchover", "kvstore"),
  };
}

export async function valkey(): Promise<Contender> {
  let { pids, port } = await startValkey();
  const replication = async () => String(await callRedis(port, "INFO", "replication"));
  return {
    pids,
    connect: async (client) => redisWriter(port, client),
    async switchover() {
      await callRedis(port, "FAILOVER");
      port = Number(await eventually(async () => /master_port:(\d+)/.exec(await replication())?.[1], Boolean));
    },
  };
}

const etcdctl = (ports: readonly number[], ...words: string[]) =>
  promisify(execFile)("etcdctl", ["--endpoints", endpointsOf(ports), ...words], { env: V3 });

/** Asks who leads now: a starved leader may have lost an election since the start. */
async function moveLeader(ports: readonly number[]): Promise<void> {
  const { stdout } = await etcdctl(ports, "endpoint", "status");
  const members = stdout.split("\n").map((line) => line.split(", "));
  const [, followerId = ""] = members.find(([, , , , isLeader]) => isLeader === "false") ?? [];
  await etcdctl(ports, "move-leader", followerId);
}

/** The clients are spread over all members. */
function raftGroup({ ports, pids }: System): Contender {
  return {
    pids: pids(),
    async connect(client) {
      const port = ports[client % ports.length] as number;
      const caller = new Caller(connect({ host: HOST, port, noDelay: true }), PUT);
      const put = putOf(`bench/${client}`, Buffer.from(VALUE));
      return { write: async () => ((await caller.ask(put)) ? undefined : "failed"), close: () => caller.close() };
    },
    switchover: () => moveLeader(ports),
  };
}

export const whitewater = async (checkout: string): Promise<Contender> =>
  raftGroup(await startWhitewater(undefined, { program: programOf(resolve(checkout)) }));

export const etcd = async (): Promise<Contender> => raftGroup(await startEtcd());
