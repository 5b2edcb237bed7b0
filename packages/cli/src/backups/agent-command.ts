/** Runs `PROGRAM backups` in the agent's pod, which has the destination's credentials and volume. */

import { dirname } from "node:path";
import { PassThrough, type Readable } from "node:stream";
import { type BackupContext, counted, readReport } from "@coracle/backup";
import { countBytes, type FetchResult, unpackBackup } from "@coracle/backup/archive";
import { HARMS_OF, type HarmfulCommand, messageOf } from "@coracle/base";
import { freeBytesOn } from "@coracle/base/disk";
import { quoted } from "@coracle/base/quote";
import { nameOf } from "@coracle/kube";
import { CliError } from "../errors.ts";
import { type Agent, readyPodOf } from "./agent.ts";
import type { Selection } from "./archive.ts";
import { asSeenHere, urlOf } from "./settings.ts";

/** The exit code if the container or the connection has ended. */
const KILLED = 137;

export interface AgentCall extends Selection {
  readonly agent: Agent;
  readonly context: Pick<BackupContext, "pipe" | "log">;
  readonly signal: AbortSignal;
  /** For `--try-credentials`. */
  readonly credentials?: Readonly<Record<string, string>> | undefined;
}

/** Logs the progress, and resolves with the result. That of a failed verification counts as a result. */
export async function runInAgent<T>(call: AgentCall, ...args: readonly string[]): Promise<T> {
  const { output, failure } = await start(call, [...args, "--json"]);
  const result = await readResult(call, output);
  const error = await failure;
  if (result === undefined) throw error ?? new CliError("The backup agent gave no result.");
  if (result.error) throw new CliError(result.error.message, { cause: result.error });
  return result as T;
}

export const needsKey = ({ cause }: Error): boolean => (cause as { code?: string } | undefined)?.code === "wrong-key";

/** Whether the agent's release lacks a subcommand or a flag. */
export const isTooOld = (error: unknown): boolean => /^error: unknown (command|option) /m.test(messageOf(error));

/** Undefined unless a pod has failed for not knowing a harm's flag. Its `--force` accepts more, so the user must choose it. */
export function refusalOfOldPod(error: unknown, pod: string, command: HarmfulCommand): CliError | undefined {
  const flag = HARMS_OF[command].find((harm) => messageOf(error).includes(`error: unknown option '${harm}'`));
  if (!flag) return undefined;
  const others = HARMS_OF[command].filter((harm) => harm !== flag).join(" ");
  return new CliError(
    `${pod} is of a version before 0.5.0, which can't tell harms apart. Nothing was changed. Upgrade it, or use --force in place of ${flag}. That also accepts the harms of ${others}.`,
  );
}

/** The agent rebuilds the backup, and it is copied into `folder`, whose parent must exist. */
export async function fetchFromAgent(call: AgentCall, folder: string): Promise<FetchResult> {
  const room = ["--out-room", String(await freeBytesOn(dirname(folder)))];
  return fetchWith(call, folder, room).catch((error) =>
    isTooOld(error) ? fetchWith(call, folder, []) : Promise.reject(error),
  );
}

/** The agent's report comes on stderr. */
async function fetchWith(call: AgentCall, folder: string, flags: readonly string[]): Promise<FetchResult> {
  const stderr = new PassThrough();
  const { output, failure } = await start(call, ["fetch", "--out", "-", "--json", ...flags], stderr);
  const report = readResult(call, stderr).catch(() => undefined);
  const count = countBytes((sum) => call.context.log(`copying from the agent, ${sum} so far`));
  const chunks = counted(output.iterator({ destroyOnReturn: false }), count);
  try {
    return await unpackBackup(chunks, folder).finally(() => output.resume());
  } catch (error) {
    // If the command failed, a truncated stream is only the symptom.
    const reported = (await report)?.error;
    throw reported ? new CliError(reported.message, { cause: reported }) : ((await failure) ?? error);
  }
}

/** Logs the lines before the result, which is a line of JSON. */
async function readResult({ agent, context }: AgentCall, input: Readable) {
  type Result = { readonly error?: { readonly message: string } };
  return (await readReport<Result>(input, context.log, (line) => asSeenHere(agent.settings, line))).result;
}

async function start(
  { agent, context, signal, credentials, identities, ...rest }: AgentCall,
  args: readonly string[],
  errorOutput?: PassThrough,
): Promise<{ output: Readable; failure: Promise<Error | undefined> }> {
  const pod = await readyPodOf(agent).catch((cause: Error) => {
    const advice =
      args[0] === "promote"
        ? "A promotion needs it. Run this command again once it is ready."
        : `Its backups can be read without it: --from ${quoted(urlOf(agent.settings))}`;
    throw new CliError(`The backup agent is down: ${cause.message}. ${advice}`, { cause });
  });
  // The key goes through stdin, since arguments appear in the API server's audit log. A failing input disconnects.
  const input = new PassThrough({ signal }).on("error", () => {});
  const key = identities?.join(" ");
  const line = credentials ? JSON.stringify({ ...credentials, BACKUP_KEY: key }) : key;
  if (line) input.write(`${line}\n`);
  const selection = { ...rest, ...(!credentials && identities && { identities }) };
  const output = new PassThrough();
  const command = [agent.deployment.system.program as string, "backups", ...args, ...flagsOf(selection)];
  const failure = context
    .pipe({ name: nameOf(pod), container: "agent" }, command, {
      input,
      output,
      onStderr: (chunk) => errorOutput?.write(chunk),
    })
    .then(({ code, stderr }) => {
      if (code === KILLED)
        return new CliError(
          `The outcome of backups ${args[0]} in ${nameOf(pod)} is unknown. It was killed, for example for lack of memory or disk, or the connection broke and it may go on.`,
        );
      const reason = asSeenHere(agent.settings, stderr.trim());
      return code === 0
        ? undefined
        : new CliError(reason || `backups ${args[0]} ended with ${code} in ${nameOf(pod)}.`);
    })
    .catch((error: Error) => error)
    .finally(() => {
      input.end();
      output.end();
      errorOutput?.end();
    });
  return { output, failure };
}

const flagsOf = ({ store, shard, toTimeMs, identities }: Selection): string[] => [
  ...(store === undefined ? [] : ["--store", store]),
  ...(shard === undefined ? [] : ["--shard", String(shard)]),
  ...(toTimeMs === undefined ? [] : ["--to-time", new Date(toTimeMs).toISOString()]),
  ...(identities === undefined ? [] : ["--backup-key", "-"]),
];
