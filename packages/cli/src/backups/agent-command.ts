/** Runs `PROGRAM backups` in the agent's pod, which has the destination's credentials and volume. */
import { createInterface } from "node:readline";
import { PassThrough, type Readable } from "node:stream";
import type { BackupContext } from "@coracle/backup";
import { type FetchResult, unpackBackup } from "@coracle/backup/archive";
import { nameOf } from "@coracle/kube";
import { CliError } from "../errors.ts";
import { type Agent, readyPodOf } from "./agent.ts";
import type { Selection } from "./archive.ts";
import { asSeenHere, urlOf } from "./settings.ts";

export interface AgentCall extends Selection {
  readonly agent: Agent;
  readonly context: Pick<BackupContext, "pipe" | "log">;
  readonly signal: AbortSignal;
}

/** Logs the progress, and resolves with the result. That of a failed verification counts as a result. */
export async function runInAgent<T>(call: AgentCall, ...args: readonly string[]): Promise<T> {
  const { output, failure } = await start(call, [...args, "--json"]);
  let result: object | undefined;
  for await (const each of createInterface({ input: output })) {
    const line = asSeenHere(call.agent.settings, each);
    if (/^\{.*\}$/.test(line)) result = JSON.parse(line);
    else call.context.log(line);
  }
  const error = await failure;
  if (result === undefined) throw error ?? new CliError("The backup agent gave no result.");
  if ("error" in result) throw new CliError((result.error as Error).message);
  return result as T;
}

/** The agent rebuilds the backup, and it is copied into `folder`. */
export async function fetchFromAgent(call: AgentCall, folder: string): Promise<FetchResult> {
  const { output, failure } = await start(call, ["fetch", "--out", "-"]);
  try {
    return await unpackBackup(output.iterator({ destroyOnReturn: false }), folder).finally(() => output.resume());
  } catch (error) {
    // If the command failed, a truncated stream is only the symptom.
    throw (await failure) ?? error;
  }
}

async function start(
  { agent, context, signal, ...selection }: AgentCall,
  args: readonly string[],
): Promise<{ output: Readable; failure: Promise<Error | undefined> }> {
  const pod = await readyPodOf(agent).catch((cause: Error) => {
    const advice = `Its backups can be read without it: --from '${urlOf(agent.settings)}'`;
    throw new CliError(`The backup agent is down: ${cause.message}. ${advice}`, { cause });
  });
  // The key goes through stdin, since arguments appear in the API server's audit log. A failing input disconnects.
  const input = new PassThrough({ signal }).on("error", () => {});
  if (selection.identities) input.write(`${selection.identities.join(" ")}\n`);
  const output = new PassThrough();
  const command = [agent.deployment.system.program as string, "backups", ...args, ...flagsOf(selection)];
  const failure = context
    .pipe({ name: nameOf(pod), container: "agent" }, command, { input, output })
    .then(({ code, stderr }) => {
      const reason = asSeenHere(agent.settings, stderr.trim());
      return code === 0
        ? undefined
        : new CliError(reason || `backups ${args[0]} ended with ${code} in ${nameOf(pod)}.`);
    })
    .catch((error: Error) => error)
    .finally(() => {
      input.end();
      output.end();
    });
  return { output, failure };
}

const flagsOf = ({ store, shard, toTimeMs, identities }: Selection): string[] => [
  ...(store === undefined ? [] : ["--store", store]),
  ...(shard === undefined ? [] : ["--shard", String(shard)]),
  ...(toTimeMs === undefined ? [] : ["--to-time", new Date(toTimeMs).toISOString()]),
  ...(identities === undefined ? [] : ["--backup-key", "-"]),
];
