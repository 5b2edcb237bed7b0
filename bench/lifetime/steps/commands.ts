/** Runs `coracle` as an operator does who knows only what it prints as JSON: a refusal's remedy is followed, and a failure retried. */
import { exec } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { type Remedy, remediesOf } from "@coracle/base";
import { pause } from "@coracle/base/async";
import type { Command } from "../cluster.ts";
import type { Period } from "./ledger.ts";
import { Fault, type Life, type Mishap } from "./life.ts";
import { MEMBERS_PER_SHARD, type Member } from "./site.ts";

export interface Attempt extends Period {
  readonly words: readonly string[];
  readonly isOk: boolean;
  readonly stdout: string;
  /** With the standard error. */
  readonly output: string;
}

export interface Intent {
  readonly mishap?: Mishap | undefined;
  /** Whether a command that fails with the mishap is left at that. */
  readonly endsAtMishap?: boolean;
  /** Whether the command must work as it is, so that a request for a flag is a fault. */
  readonly isComplete?: boolean | undefined;
  /** The store of the archive that is meant, if the command asks. */
  readonly store?: string | undefined;
  onAttempt?(attempt: Attempt): void;
}

const MAX_FAILURES = 4;
/** After the first failure; each further pause is longer by as much. */
const RETRY_MS = 4000;
/** A mishap counts from the title of a command's main step, since machines differ in speed. */
const MAIN_STEP = /^(Restore|Replace|Accept the|Skip the|Back up|Scale|Compact|Verify|Promote)/m;
/** It has neither such a title nor a timeout. */
const SWITCHOVER = "switchover";
/** A member that is away while they install a backup copies it from the leader, and counts that as a repair. */
const INSTALLERS = ["promote", "restore"];
const MAX_MISHAP_DELAY_MS = 2000;
const WATCH_MS = 20;
/** A command has several waits, each with its timeout. After this many, it counts as hung. */
const MAX_WAITS = 4;

export const wordsOf = (line: string): string[] => line.replace(/^.*coracle /, "").split(" ");

export async function attempt(life: Life, words: readonly string[], mishap?: Mishap): Promise<Attempt> {
  const { cluster, record } = life.site;
  record("coracle", `$ coracle ${words.join(" ")}  # in ${cluster.namespace}`);
  life.writer.hurry();
  const fromMs = Date.now();
  const command = cluster.coracle(
    ...words,
    ...(words.includes("--namespace") ? [] : ["--namespace", cluster.namespace]),
  );
  const watchdog = setTimeout(() => command.interrupt("SIGKILL"), MAX_WAITS * cluster.timeoutMs);
  life.running.add(command);
  const ended = command.done
    .then(
      () => true,
      () => false,
    )
    .finally(() => {
      clearTimeout(watchdog);
      life.running.delete(command);
    });
  const [isOk] = await Promise.all([ended, mishap && strike(life, command, mishap, words[0])]);
  cluster.signal.throwIfAborted();
  const [stdout, output] = [command.stdout(), command.output()];
  const shown = words[0] === "status" ? output.replace(/\n */g, " ") : output;
  record("coracle", `${shown}${words[0]} has ${isOk ? "succeeded" : "failed"}`);
  return { words, fromMs, toMs: Date.now(), isOk, stdout, output };
}

async function strike(life: Life, command: Command, mishap: Mishap, verb = ""): Promise<void> {
  const delayMs = life.random.next() ** 2 * MAX_MISHAP_DELAY_MS;
  while (verb !== SWITCHOVER && command.isRunning() && !MAIN_STEP.test(command.output())) await pause(WATCH_MS);
  await pause(delayMs);
  if (!command.isRunning()) return;
  life.site.record("mishap", typeof mishap === "string" ? mishap : "weather");
  life.mishaps.push(mishap);
  if (INSTALLERS.includes(verb) && (typeof mishap === "function" || mishap === "leader")) life.damages.count++;
  if (typeof mishap === "function") await mishap(life);
  else if (mishap === "leader") await killLeader(life);
  else if (mishap === "agent") await killAgent(life);
  else await command.interrupt(mishap === "int" ? "SIGINT" : "SIGKILL");
}

/** While none leads, any member. */
export async function findLeader({ site: { members }, store, random }: Life): Promise<Member | undefined> {
  const leads = await Promise.all(members.map((member) => store.isLeader(member).catch(() => false)));
  const leaders = members.filter((_, at) => leads[at]);
  return members.length > 0 ? random.pick(leaders.length > 0 ? leaders : members) : undefined;
}

export async function killLeader(life: Life): Promise<void> {
  const leader = await findLeader(life);
  if (leader) await life.site.deletePod(leader);
}

export async function killAgent({ site }: Life): Promise<void> {
  await Promise.all(site.agents.map((agent) => site.deletePod(agent)));
}

/** Resolves with the last attempt. Rejects with a fault if the command keeps failing. */
export async function operate(life: Life, given: readonly string[], intent: Intent = {}): Promise<Attempt> {
  const { signal, timeoutMs } = life.site.cluster;
  let words = [...given, "--json", ...(given[0] === SWITCHOVER ? [] : ["--timeout", String(timeoutMs / 1000)])];
  for (let failures = 0, { mishap } = intent; ; mishap = undefined) {
    const earlier = [...life.running];
    const result = await attempt(life, words, mishap);
    intent.onAttempt?.(result);
    if (result.toMs - result.fromMs >= timeoutMs)
      throw new Fault("stalled", `coracle ${words.join(" ")}\n${result.output.slice(-800)}`);
    if (result.isOk || (mishap && intent.endsAtMishap)) return result;
    const remedy = remedyFor(result, intent);
    if (remedy?.action === "follow-status") return result;
    if (remedy?.action === "run-first")
      for (const line of remedy.commands)
        await (/\bkubectl /.test(line) ? runInShell(life, line) : operate(life, [...wordsOf(line), "--yes"]));
    const flags = remedy?.action === "add-flags" ? remedy.flags : undefined;
    if (flags && intent.isComplete)
      life.report("advice", `coracle ${words.join(" ")} needs ${flags.join(" ")}:\n${result.output.slice(-800)}`);
    if (flags) words = [...words, ...flags];
    if (flags || mishap) continue;
    // It may have to wait for a command that began before it, and is still at work.
    if (!earlier.some((command) => life.running.has(command)) && ++failures >= MAX_FAILURES)
      throw new Fault("command", `coracle ${words.join(" ")}\n${result.output.slice(-800)}`);
    await sleep(Math.max(1, failures) * RETRY_MS, undefined, { signal });
  }
}

export function reshard(life: Life, shards: number, mishap?: Mishap): Promise<Attempt> {
  life.site.shards = shards;
  const members = life.site.isSharded ? [] : ["--members", `${MEMBERS_PER_SHARD}`];
  return operate(life, ["scale", "kvstore", "--shards", `${shards}`, ...members], { mishap });
}

/** The best one that the operator has not tried yet. Of several stores, that is the one that is meant. */
function remedyFor({ words, stdout }: Attempt, { store }: Intent): Remedy | undefined {
  const remedies = remediesOf(JSON.parse(stdout || "{}").error);
  const untried = remedies.filter((each) => each.action !== "add-flags" || !words.includes(each.flags[0] ?? ""));
  const choice = untried.find((each) => each.action === "add-flags" && each.flags.includes(store ?? ""));
  return untried[0]?.action === "retry" ? untried[0] : (choice ?? untried[0]);
}

/** For the lines with kubectl that commands print. They name the cluster's kubeconfig. */
export async function runInShell({ site }: Life, line: string): Promise<void> {
  const { signal, timeoutMs } = site.cluster;
  site.record("kubectl", `$ ${line}`);
  await promisify(exec)(line, { signal, timeout: timeoutMs });
}
