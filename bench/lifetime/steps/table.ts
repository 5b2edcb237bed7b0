/** The steps. usage.ts explains the notation of their arguments. */
import { appendFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { generateKeyFile } from "@coracle/backup/archive";
import { formatTime } from "@coracle/base";
import { resources } from "@coracle/kube";
import type { Random } from "@coracle/sim";
import { apply } from "../cluster.ts";
import { readKustomization } from "../manifests.ts";
import { findLeader, killAgent, killLeader, operate, reshard } from "./commands.ts";
import { appendBadEntry, copyOne, emptyMost, flipBit, revertAll, revertOne, takeSnapshot } from "./disks.ts";
import { Fault, KEY_FILE, type Life, type Loss, type Mishap } from "./life.ts";
import { MOVES } from "./moves.ts";
import { recover, reinstall, upAgain } from "./operator.ts";
import { restore } from "./restores.ts";
import { MEMBERS_PER_SHARD, type Member } from "./site.ts";
import { compactHistory, type Store } from "./stores.ts";
import { WEATHER } from "./weather.ts";

/** What is known of the store before a step, without running any. */
export interface State {
  readonly store: Pick<Store, "name" | "memberCounts">;
  readonly members: number;
  /** 0 before the store is sharded. */
  readonly shards: number;
  /** Sharding can't be undone, so a run has a part without it. */
  readonly mayShard: boolean;
  readonly snapshots: number;
  readonly files: number;
  /** How many checks have found the agent at work. */
  readonly moments: number;
  readonly isAgentAway: boolean;
  readonly hasGuard: boolean;
  /** Whether the step before was one restore of a store that served. */
  readonly canUndo: boolean;
  /** By the steps' names, instead of their own. */
  readonly weights?: Readonly<Record<string, number>> | undefined;
}

export type Argument = string | number;

export interface Step {
  /**
   * A command may meet a mishap, or overlap with a command or an event. A loss may meet one in its recovery.
   * So may a move to the standby. The others come alone.
   */
  readonly kind: "command" | "event" | "loss" | "move" | "alone";
  /** Its arguments. Default: none. */
  readonly usage?: string;
  /** Default: both. */
  readonly store?: Store["name"];
  /** How often it is drawn, compared with the others. Default: 1. */
  readonly weight?: number;
  /** The same in a swarm, which is what the simulation draws. Default: `weight`. */
  readonly swarmWeight?: number;
  /** The steps that a swarm draws too, if it draws this one. */
  readonly needs?: readonly string[];
  /** Whether it can be drawn. Default: always. */
  when?(state: State): boolean;
  draw?(state: State, random: Random): Argument[];
  after?(state: State, ...args: Argument[]): Partial<State>;
  run(life: Life, args: readonly Argument[], mishap?: Mishap): Promise<unknown>;
}

/** `list` has what the steps named `maker` have left. */
function nthLast<T>(list: readonly T[], maker: string, back: Argument = 0): T {
  const found = list.at(-1 - Number(back));
  if (found === undefined) throw new Fault("input", `It needs ${Number(back) + 1} or more steps "${maker}" before it.`);
  return found;
}

const choiceOf = (argument?: Argument): Loss["choice"] => (argument === "accept" ? "accept" : "restore");
const snapshotOf = ({ snapshots }: Life, back?: Argument) => nthLast(snapshots, "snapshot", back);

/** Recent ones come more often: theirs is the history that the store has just left. */
const drawBack = (count: number, random: Random): number => Math.floor(count * random.next() ** 2);
const drawChoice = (random: Random): Loss["choice"] => random.pick(["restore", "accept"] as const);
const hasAgent = ({ isAgentAway }: State): boolean => !isAgentAway;
const hasSnapshot = ({ snapshots }: State): boolean => snapshots > 0;
const undoable = (): Partial<State> => ({ canUndo: true });

const command =
  (verb: string): Step["run"] =>
  (life, _, mishap) =>
    operate(life, [verb, life.site.system], { mishap });

const restoreMoment: Step["run"] = (life, [back], mishap) => {
  const { timeMs, store } = nthLast(life.archived, "backup", Math.min(Number(back ?? 0), life.archived.length - 1));
  const words = ["restore", life.site.system, "--to-time", formatTime(timeMs), "--backup-key", KEY_FILE];
  return restore(life, words, { mishap, store, targets: life.ledger.at(timeMs) });
};

const moveAgent = (isAgentAway: boolean): Step => ({
  kind: "alone",
  weight: isAgentAway ? 2 : 10,
  when: (state) => state.isAgentAway !== isAgentAway,
  after: () => ({ isAgentAway }),
  run(life) {
    life.isAgentAway = isAgentAway;
    return life.site.scaleAgent(isAgentAway ? 0 : 1);
  },
});

export const STEPS: Readonly<Record<string, Step>> = {
  wait: {
    kind: "alone",
    usage: "SECONDS",
    weight: 0,
    run: ({ site }, [seconds]) => sleep(1000 * Number(seconds), undefined, { signal: site.cluster.signal }),
  },
  failover: { kind: "event", run: killLeader },
  switchover: { kind: "command", run: command("switchover") },
  rollout: {
    kind: "event",
    run({ site: { cluster, system } }) {
      const metadata = { annotations: { "kubectl.kubernetes.io/restartedAt": formatTime(Date.now()) } };
      const { kube, namespace } = cluster;
      return kube.patch(resources.statefulSets, system, { spec: { template: { metadata } } }, { namespace });
    },
  },
  /** The PVCs of removed members stay, here and in `reshard`. */
  members: {
    kind: "event",
    usage: "COUNT",
    weight: 3,
    when: ({ shards }) => shards === 0,
    draw: ({ store, members }, random) => [random.pick(store.memberCounts.filter((count) => count !== members))],
    after: (_, count) => ({ members: Number(count) }),
    run: ({ site }, [count]) => site.scale(Number(count)),
  },
  reshard: {
    kind: "command",
    usage: "COUNT",
    store: "kvstore",
    weight: 5,
    when: ({ mayShard }) => mayShard,
    draw: ({ shards }) => [shards === 2 ? 1 : 2],
    after: (_, shards) => ({ shards: Number(shards), members: Number(shards) * MEMBERS_PER_SHARD }),
    run: (life, [shards], mishap) => reshard(life, Number(shards), mishap),
  },
  "replace-disk": {
    kind: "command",
    usage: "[MEMBER]",
    draw: ({ members }, random) => [random.int(members)],
    run: (life, [ordinal = 0], mishap) =>
      operate(life, ["replace-disk", life.site.system, `${life.site.system}-${ordinal}`, "--yes"], { mishap }),
  },
  compact: {
    kind: "command",
    run: (life, args, mishap) =>
      life.store.name === "kvstore"
        ? command("compact")(life, args, mishap)
        : life.site.waitFor("a compaction", async () => compactHistory((await findLeader(life)) as Member)),
  },
  backup: { kind: "command", when: hasAgent, run: command("backup") },
  "verify-archive": {
    kind: "command",
    when: hasAgent,
    run: (life, _, mishap) =>
      operate(life, ["backups", life.site.system, "--verify", "--backup-key", KEY_FILE], { mishap }),
  },
  "backup-file": {
    kind: "command",
    after: ({ files }) => ({ files: files + 1 }),
    async run(life, _, mishap) {
      const { system, cluster } = life.site;
      const { fromMs, toMs, stdout } = await operate(life, ["backup", system, "--out", "files"], { mishap });
      life.backupFiles.push({ fromMs, toMs, folder: resolve(cluster.home, JSON.parse(stdout).folder) });
    },
  },
  "restore-file": {
    kind: "command",
    usage: "[BACK]",
    weight: 2,
    when: ({ files }) => files > 0,
    draw: ({ files }, random) => [drawBack(files, random)],
    after: undoable,
    run(life, [back], mishap) {
      const file = nthLast(life.backupFiles, "backup-file", back);
      const words = ["restore", life.site.system, "--from", file.folder];
      return restore(life, words, { mishap, targets: life.ledger.during(file) });
    },
  },
  "restore-time": {
    kind: "command",
    usage: "[BACK]",
    weight: 3,
    when: hasAgent,
    draw: ({ moments }, random) => [drawBack(moments, random)],
    after: undoable,
    run: restoreMoment,
  },
  "restore-newest": {
    kind: "command",
    when: hasAgent,
    run: (life, _, mishap) =>
      restore(life, ["restore", life.site.system, "--from", "agent", "--backup-key", KEY_FILE], { mishap }),
  },
  undo: {
    needs: ["restore-time"],
    kind: "alone",
    weight: 12,
    when: ({ canUndo }) => canUndo,
    async run(life) {
      if (life.undo === "waived") return;
      if (!life.undo) return life.report("command", "The restore has named no command that undoes it.");
      const { words, rewind } = life.undo;
      await restore(life, words, { targets: life.ledger.during(rewind, rewind) });
    },
  },
  /** With `cold`, the members are stopped for it, and otherwise paused. */
  snapshot: {
    kind: "alone",
    usage: "[cold]",
    weight: 4,
    draw: (_, random) => (random.chance(0.3) ? ["cold"] : []),
    after: ({ snapshots }) => ({ snapshots: snapshots + 1 }),
    run: (life, [mode]) => takeSnapshot(life, mode === "cold"),
  },
  "old-one": {
    needs: ["snapshot"],
    kind: "alone",
    usage: "[MEMBER[,BACK]]",
    weight: 4,
    when: hasSnapshot,
    draw: ({ members, snapshots }, random) => [random.int(members), drawBack(snapshots, random)],
    run: (life, [ordinal = 0, back]) => revertOne(life, Number(ordinal), snapshotOf(life, back)),
  },
  "empty-one": {
    kind: "alone",
    usage: "[MEMBER]",
    draw: ({ members }, random) => [random.int(members)],
    run: (life, [ordinal = 0]) => revertOne(life, Number(ordinal)),
  },
  "copy-one": {
    kind: "alone",
    usage: "MEMBER,MEMBER",
    weight: 0,
    swarmWeight: 2,
    draw({ members }, random) {
      const ordinal = random.int(members);
      return [ordinal, (ordinal + 1 + random.int(members - 1)) % members];
    },
    run: (life, [ordinal, from]) => copyOne(life, Number(ordinal), Number(from)),
  },
  "old-all": {
    needs: ["snapshot"],
    kind: "loss",
    usage: "[restore|accept[,BACK]]",
    weight: 6,
    swarmWeight: 3,
    when: hasSnapshot,
    draw: ({ snapshots }, random) => [drawChoice(random), drawBack(snapshots, random)],
    run: (life, [choice, back]) => revertAll(life, choiceOf(choice), { snapshot: snapshotOf(life, back) }),
  },
  /** Like `old-all`, by an operator who keeps the disks that are replaced. So an abandoned history can come back. */
  "swap-all": {
    needs: ["snapshot"],
    kind: "loss",
    usage: "[restore|accept[,BACK]]",
    weight: 0,
    swarmWeight: 10,
    when: hasSnapshot,
    draw: ({ snapshots }, random) => [drawChoice(random), drawBack(snapshots, random)],
    after: ({ snapshots }) => ({ snapshots: snapshots + 1 }),
    run: (life, [choice, back]) =>
      revertAll(life, choiceOf(choice), { snapshot: snapshotOf(life, back), keepsReplaced: true }),
  },
  "empty-all": {
    kind: "loss",
    usage: "[restore|accept]",
    weight: 4,
    draw: (_, random) => [drawChoice(random)],
    run: (life, [choice]) => revertAll(life, choiceOf(choice)),
  },
  "empty-most": {
    kind: "loss",
    usage: "[MEMBER]",
    store: "whitewater",
    weight: 0,
    swarmWeight: 3,
    draw: ({ members }, random) => [random.int(members)],
    run: (life, [first = 0]) => emptyMost(life, Number(first)),
  },
  /** The installation is lost with its volumes. The operator installs it anew, and restores a moment. With `written`, the client is not kept away. */
  reinstall: {
    kind: "move",
    usage: "[BACK[,written]]",
    weight: 0,
    swarmWeight: 3,
    when: hasAgent,
    draw: ({ moments }, random) => [random.int(moments), ...(random.chance(0.3) ? ["written"] : [])],
    async run(life, [back = 0, mode], mishap) {
      const replace = async (): Promise<void> => {
        await reinstall(life);
        if (mode === "written") await recover(life);
        await restoreMoment(life, [back], mishap);
      };
      await (mode === "written" ? replace() : life.writer.betweenWrites(replace));
    },
  },
  "old-shard": {
    needs: ["snapshot", "reshard"],
    kind: "loss",
    usage: "restore|accept,BACK,SHARD",
    store: "kvstore",
    weight: 6,
    when: (state) => state.shards === 2 && hasSnapshot(state),
    draw: ({ snapshots }, random) => [drawChoice(random), drawBack(snapshots, random), random.int(2)],
    run: (life, [choice, back, shard]) =>
      revertAll(life, choiceOf(choice), { snapshot: snapshotOf(life, back), shard: Number(shard) }),
  },
  "empty-shard": {
    needs: ["reshard"],
    kind: "loss",
    usage: "restore|accept,SHARD",
    store: "kvstore",
    weight: 3,
    when: ({ shards }) => shards === 2,
    draw: (_, random) => [drawChoice(random), random.int(2)],
    run: (life, [choice, shard]) => revertAll(life, choiceOf(choice), { shard: Number(shard) }),
  },
  "bad-entry": {
    kind: "loss",
    store: "kvstore",
    when: ({ shards }) => shards === 0,
    run: appendBadEntry,
  },
  "bit-flip": {
    kind: "alone",
    usage: "[MEMBER[,SEED]]",
    draw: ({ members }, random) => [random.int(members), random.int(1000)],
    run: (life, [ordinal = 0, seed = 1]) => flipBit(life, Number(ordinal), Number(seed)),
  },
  "kill-agent": { kind: "event", when: hasAgent, run: killAgent },
  "agent-off": { ...moveAgent(true), needs: ["agent-on"] },
  "agent-on": moveAgent(false),
  "rotate-key": {
    kind: "alone",
    when: hasAgent,
    async run(life) {
      const [{ home }, key] = [life.site.cluster, await generateKeyFile()];
      writeFileSync(join(home, "new.key"), key, { mode: 0o600 });
      appendFileSync(join(home, KEY_FILE), key);
      await upAgain(life, "--backup-key", "new.key");
    },
  },
  guard: {
    kind: "alone",
    swarmWeight: 0,
    when: ({ hasGuard }) => !hasGuard,
    after: () => ({ hasGuard: true }),
    run(life) {
      const { cluster, system } = life.site;
      life.hasGuard = true;
      return apply(cluster, readKustomization(join(cluster.checkout, "systems", system, "rollout-guard")));
    },
  },
  "stop-start": { kind: "alone", swarmWeight: 0, run: ({ site }) => site.restartCluster(site.cluster.checkout) },
  /** From the release that `--previous` names. */
  upgrade: {
    kind: "alone",
    weight: 0,
    run: (life) => life.site.restartCluster(life.checkout).then(() => upAgain(life)),
  },
  ...WEATHER,
  ...MOVES,
};
