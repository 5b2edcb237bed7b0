/**
 * Starts and stops drills (fault-injection runs) for the dashboard. Each is a process of its own, as if started in a
 * terminal.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { join } from "node:path";
import { quoted } from "@coracle/base/quote";
import { faultNames, faults, isScenarioPlugin } from "@coracle/drill";
import { drillPluginOf } from "../deployment/drill-plugin.ts";
import type { System } from "../deployment/systems.ts";
import { CliError } from "../errors.ts";
import { type ClusterRef, coracleCommand, targetFlags } from "../hints.ts";
import { programsRoot } from "../home.ts";
import type { DrillChoice } from "./protocol.ts";

const program = join(programsRoot, "packages/cli/bin/coracle.js");
/** Few, since the browser needs this machine too. */
const CLIENTS = 4;

const drillArguments = (system: string, fault: string): readonly string[] => [
  ...["drill", system, "--fault", fault],
  ...["--clients", String(CLIENTS)],
];

export async function drillChoice(system: System, clusterRef: ClusterRef): Promise<DrillChoice> {
  const plugin = await drillPluginOf(system);
  const availableFaults = isScenarioPlugin(plugin)
    ? Object.entries(plugin.scenarios).map(([name, { summary }]) => ({ name, summary }))
    : faultNames
        .filter((name) => (name !== "heavy" || plugin.heavy) && (name !== "reshard" || plugin.shards))
        .map((name) => ({ name, summary: faults[name].summary }));
  const words = [coracleCommand(clusterRef.home), ...drillArguments(quoted(system.name), "{fault}")];
  return { faults: availableFaults, command: `${words.join(" ")}${targetFlags(clusterRef)}` };
}

export class DrillLauncher {
  #child: ChildProcess | undefined;

  get isRunning(): boolean {
    return this.#child !== undefined;
  }

  /** Throws CliError if a drill that was started here is still running. */
  start({ home, context, namespace, release }: ClusterRef, system: string, fault: string): void {
    if (this.#child) throw new CliError("A drill is running already. Stop it first.");
    const cluster = context === undefined ? [] : ["--context", context];
    if (namespace !== undefined) cluster.push("--namespace", namespace);
    if (release !== undefined) cluster.push("--release", release);
    const child = spawn(process.execPath, [program, ...drillArguments(system, fault), ...cluster], {
      stdio: "ignore",
      // Ctrl-C in a terminal reaches all processes of a group. The drill must only get the signal from `stop`.
      detached: true,
      env: { ...process.env, CORACLE_HOME: home.dir, CORACLE_RELEASE: "" },
    });
    this.#child = child;
    const ended = (): void => {
      this.#child = undefined;
    };
    child.once("exit", ended);
    child.once("error", ended);
  }

  /** Breaks the drill off. It undoes its fault before it ends. */
  async stop(): Promise<void> {
    const child = this.#child;
    if (!child) return;
    const ended = new Promise((resolve) => child.once("exit", resolve));
    // A second signal would end the drill before it has undone its fault.
    if (!child.killed) child.kill("SIGINT");
    await ended;
  }
}
