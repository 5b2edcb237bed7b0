/**
 * Slows the disk or the links of one member, under clients that write to the leader. Measures how soon the
 * member is out of the way, the latency from then on, and how soon it is back. Each case has a cluster of its own.
 *
 *     npm run bench -- slow-members [--only "kvstore leader disk"] [--delay 400] [--base 0] [--clients 1] [--seconds 5]
 *
 * `--base` is added to each sync of all members, and `--delay` comes on top. Both are milliseconds.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { RaftStatus } from "../packages/raft/dist/index.js";
import { Client } from "../systems/kvstore/dist/client/client.js";
import { readStatus } from "../systems/kvstore/dist/client/status.js";
import { defer, withCleanup } from "./harness/cleanup.ts";
import { inParallel, throughput } from "./harness/measure.ts";
import { isChosen } from "./harness/only.ts";
import { parseOptions } from "./harness/options.ts";
import { benchmark, fixed, type Row, table } from "./harness/report.ts";
import { startBenchCluster } from "./parts/cluster.ts";
import { Caller, PUT, putOf, VALUE } from "./whitewater/load.ts";

const { only, delay, base, clients, seconds } = parseOptions({ only: "", delay: 400, base: 0, clients: 1, seconds: 5 });
const TIMEOUT_MS = 25_000;
const POLL_MS = 100;
/** Cold code would raise the usual latency, and so flatter the comparison. */
const WARM_UP_MS = 10_000;

/** What a leader says. */
interface View {
  readonly term: number;
  /** The pods that are in sync, or in whitewater, those that may lead. */
  readonly trusted: readonly string[];
}

interface System {
  /** Undefined unless this member leads. */
  view(host: string): Promise<View | undefined>;
  connect(host: string): Promise<{ write(key: string): Promise<boolean>; close(): unknown }>;
}

const kvstoreAt = (host: string) => ({ host, port: 5555, timeoutMs: TIMEOUT_MS });

const SYSTEMS = {
  kvstore: {
    async view(host) {
      const { role, epoch, inSync } = await readStatus(kvstoreAt(host));
      return role === "primary" ? { term: epoch, trusted: inSync } : undefined;
    },
    async connect(host) {
      const client = await Client.open(kvstoreAt(host));
      return {
        write: (key) => client.call("SET", key, VALUE).then(Boolean),
        close: () => client[Symbol.asyncDispose](),
      };
    },
  },
  whitewater: {
    async view(host) {
      const { raft } = (await (await fetch(`http://${host}:8090/v1/status`)).json()) as { raft?: RaftStatus };
      if (raft?.role !== "leader") return undefined;
      const isSlow = (id: string) => id !== raft.id && raft.slowMembers?.some((slow) => slow.id === id);
      const trusted = raft.members.filter(({ id, isLearner }) => !isLearner && !isSlow(id));
      return { term: raft.term, trusted: trusted.map(({ name }) => name) };
    },
    async connect(host) {
      const caller = await Caller.open(2379, PUT, host);
      return { write: (key) => caller.ask(putOf(key, VALUE)), close: () => caller.close() };
    },
  },
} satisfies Record<string, System>;

const FAULTS = { disk: "fsync-delay", link: "network-delay" };

const CASES = [
  ["kvstore", "replica", "disk"],
  ["kvstore", "replica", "link"],
  ["kvstore", "leader", "disk"],
  ["kvstore", "leader", "link"],
  ["whitewater", "leader", "disk"],
  ["whitewater", "leader", "link"],
] as const;

type Pod = Readonly<Record<"name" | "namespace" | "address", string>>;

/** Clients that write one key after another to whoever leads. */
class Load {
  leader: (View & Pod) | undefined;
  #writes: { readonly sentAt: number; readonly ms: number }[] = [];
  #isStopped = false;
  readonly #system: System;

  constructor(system: System, pods: readonly Pod[]) {
    this.#system = system;
    const running = [...pods.map((pod) => this.#watch(pod)), inParallel(clients, (i) => this.#write(`key-${i}`))];
    defer(() => {
      this.#isStopped = true;
      return Promise.all(running);
    });
  }

  async p99(): Promise<string> {
    const from = performance.now();
    this.#writes = [];
    await sleep(seconds * 1000);
    const latencies = this.#writes.filter(({ sentAt }) => sentAt >= from).map(({ ms }) => ms);
    return fixed(throughput(latencies, seconds).p99Ms, 1);
  }

  async secondsUntil(isReached: (leader: View & Pod) => boolean): Promise<string> {
    for (const from = performance.now(); performance.now() - from < TIMEOUT_MS; await sleep(POLL_MS))
      if (this.leader && isReached(this.leader)) return fixed((performance.now() - from) / 1000, 1);
    return `over ${TIMEOUT_MS / 1000}`;
  }

  async #watch(pod: Pod): Promise<void> {
    for (; !this.#isStopped; await sleep(POLL_MS)) {
      const view = await this.#system.view(pod.address).catch(() => undefined);
      if (view && view.term >= (this.leader?.term ?? 0)) this.leader = { ...view, ...pod };
    }
  }

  async #write(key: string): Promise<void> {
    for (; !this.#isStopped; await sleep(POLL_MS)) {
      const host = this.leader?.address;
      const client = host && (await this.#system.connect(host).catch(() => undefined));
      if (!client) continue;
      for (let isWritten = true; isWritten && !this.#isStopped && host === this.leader?.address;) {
        const sentAt = performance.now();
        isWritten = await client.write(key).catch(() => false);
        this.#writes.push({ sentAt, ms: isWritten ? performance.now() - sentAt : Infinity });
      }
      await client.close();
    }
  }
}

async function measure([name, role, cause]: (typeof CASES)[number]): Promise<Row> {
  const { coracle } = await startBenchCluster();
  const { pods } = JSON.parse(await coracle("up", name, "--json")) as { pods: readonly Pod[] };
  const names = pods.map((pod) => pod.name);
  const inject = (kind: string, targets: readonly string[], ms: number) =>
    coracle("fault", "add", kind, `namespace=${pods[0]?.namespace}`, `pods=${targets}`, `delayMs=${ms}`, "--json");
  const load = new Load(SYSTEMS[name], pods);
  const isWhole = ({ trusted }: View) => trusted.length === pods.length;
  await load.secondsUntil(isWhole);
  if (base > 0) await inject(FAULTS.disk, names, base);
  await sleep(WARM_UP_MS);
  const usual = await load.p99();
  const slow = names.find((pod) => (pod === load.leader?.name) === (role === "leader")) as string;
  const fault = JSON.parse(await inject(FAULTS[cause], [slow], delay)) as { id: string };
  const out = await load.secondsUntil(({ trusted }) => !trusted.includes(slow));
  const after = await load.p99();
  await coracle("fault", "clear", fault.id);
  return [`${name} ${role} ${cause}`, usual, out, after, await load.secondsUntil(isWhole)];
}

await benchmark(async () => {
  const rows: Row[] = [];
  for (const each of CASES) if (isChosen(each.join(" "), only)) rows.push(await withCleanup(() => measure(each)));
  return [
    `${clients} client(s) at the leader, values of 1 KiB. All syncs take ${base} ms longer; the slow disk or link adds ${delay} ms.`,
    table(["what is slow", "usual p99, ms", "out after, s", "p99 from then on, ms", "back after, s"], rows),
    "A member of whitewater counts as out while another one leads, and names it as slow.",
  ];
});
