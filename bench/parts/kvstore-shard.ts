/** One shard of kvstore-shards.ts, with one member. Its parent sends it the wanted number of shards, and gets a report. */
import { loadConfig, silentLogger } from "@coracle/pod";
import { SETTINGS, startReplica } from "../../systems/kvstore/dist/index.js";
import { createLocalElection } from "../../systems/kvstore/dist/node/local-election.js";
import type { ReshardProgress, SlotClaim } from "../../systems/kvstore/dist/shards/types.js";

export interface Setup {
  readonly shard: number;
  /** Of each shard. */
  readonly ports: readonly (readonly [client: number, bus: number])[];
  readonly dir: string;
}

export interface Report {
  readonly progress: ReshardProgress;
  readonly claims: readonly SlotClaim[];
}

const host = "127.0.0.1";
const { shard, ports, dir } = JSON.parse(process.argv[2] as string) as Setup;
const id = `kvstore-${shard}`;
const groups = ports.map(([client, bus], i) => {
  const endpoints = { client: { host, port: client }, bus: { host, port: bus } };
  const member = { id: `kvstore-${i}`, ...endpoints, hostname: undefined, isReady: true };
  return { shard: i, primary: member.id, members: [member] };
});
const listeners = new Set<() => void>();
let wanted: number | undefined;

const argv = ["--data-dir", dir, "--port", `${ports[shard]?.[0]}`, "--bus-port", `${ports[shard]?.[1]}`];
const arbiter = createLocalElection(id);
const { log, shards } = await startReplica({
  ...{ id, host, arbiter, peers: undefined, logger: silentLogger, clientAddress: () => undefined },
  settings: loadConfig(SETTINGS, { argv, env: {} }),
  proof: { secrets: () => [`the members of ${ports} share this secret`] },
  topology: {
    shard,
    wanted: () => wanted,
    groups: () => groups,
    subscribe: (listener) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  },
});
await arbiter.start((record) => log.candidacy(record));

process.on("disconnect", () => process.exit(0));
process.on("message", (count: number) => {
  const isNew = count !== wanted;
  wanted = count;
  if (isNew) for (const listener of listeners) listener();
  process.send?.({ progress: shards?.progress(), claims: shards?.map() });
});
process.send?.("ready");
