/**
 * Implements `coracle backup whitewater` and `coracle restore whitewater`. They run `whitewater snapshot` in a member's
 * pod, and stream the file through the Kubernetes API server.
 */
import { createReadStream } from "node:fs";
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { PassThrough, type Readable } from "node:stream";
import { type BackupContext, copyOutput, isDrillError, readOutput, saveFolder, waitUntilNone } from "@coracle/drill";
import { isPodReady, nameOf, resources } from "@coracle/kube";
import { checkFile, summaryOf } from "./cli/backup-file.ts";
import type { RestoreResult } from "./cli/restore.ts";
import { WhitewaterError } from "./errors.ts";

const CONTAINER = "whitewater";
/** Name of the file in a backup's folder. */
const FILE = "store";
const MEMBER_TIMEOUT_MS = 30_000;

/** Writes a backup. The folder appears only once it is complete, and other users can't read it. */
export async function save(context: BackupContext, { parent }: { readonly parent: string }) {
  const name = await memberOf(context);
  const saved = await saveFolder(parent, "whitewater", async (draft) => {
    const file = join(draft, FILE);
    const command = ["whitewater", "snapshot", "save", "-"];
    const { code, stderr } = await copyOutput(context, { name, container: CONTAINER }, command, file);
    if (code !== 0) throw new WhitewaterError("refused", `${name} could not be copied: ${stderr.trim()}`);
    await checkFile(file);
    const { revision, keys } = await summaryOf(file);
    return { label: `revision-${revision}`, revision, keys, sizeBytes: (await stat(file)).size };
  });
  return { ...saved, text: `${saved.keys} keys as of revision ${saved.revision} are in ${saved.folder}.` };
}

/** Replaces all keys with those of the backup in one step. If it fails, nothing has changed. */
export async function restore(
  context: BackupContext,
  { folder, only }: { readonly folder: string; readonly only: string | undefined },
) {
  if (only !== undefined)
    throw new WhitewaterError("usage", `${only} can copy its data from the others: delete its claim and its pod.`);
  const file = join(folder, FILE);
  await checkFile(file);
  const name = await memberOf(context);
  context.log(`restoring through ${name}`);
  const { keys, revision } = await restoreThrough(context, name, file);
  return { keys, revision, text: `${keys} keys as of revision ${revision} took the place of all that was there.` };
}

async function restoreThrough(context: BackupContext, name: string, file: string): Promise<RestoreResult> {
  const pod = { name, container: CONTAINER };
  const command = ["whitewater", "--json", "snapshot", "restore"];
  const flags = ["--replace", "--size", String((await stat(file)).size)];
  // An earlier version would refuse the flag.
  const help = await readOutput(context, pod, [...command, "--help"]);
  if (help.stdout.includes("--progress")) flags.push("--progress");
  const output = new PassThrough();
  const [{ code, stderr }, result] = await Promise.all([
    context
      .pipe(pod, [...command, "-", ...flags], { input: createReadStream(file), output })
      .finally(() => output.end()),
    logProgress(context, output),
  ]);
  if (code !== 0) throw new WhitewaterError("refused", stderr.trim() || result.trim());
  return JSON.parse(result) as RestoreResult;
}

/** Logs the lines of `--progress` as they come, and resolves with the other lines. */
async function logProgress({ log }: BackupContext, input: Readable): Promise<string> {
  const others: string[] = [];
  for await (const line of createInterface({ input })) {
    const [, progress] = /^\{"progress":"(.*)"\}$/.exec(line) ?? [];
    if (progress === undefined) others.push(line);
    else log(progress);
  }
  return others.join("\n");
}

/** A ready member. During an election there is none, so this waits. */
async function memberOf({ kube, namespace, log }: BackupContext): Promise<string> {
  let name = "";
  const missing = async (): Promise<string | undefined> => {
    const { items } = await kube.list(resources.pods, { namespace, labelSelector: "app=whitewater" });
    if (items.length === 0) throw noMember();
    const pod = items.find((each) => isPodReady(each) && each.metadata?.deletionTimestamp === undefined);
    if (!pod) return "a ready member";
    name = nameOf(pod);
    return undefined;
  };
  await waitUntilNone(missing, { timeoutMs: MEMBER_TIMEOUT_MS, pollMs: 250, log }).catch((error: unknown) => {
    throw isDrillError(error, "not-settled") ? noMember() : error;
  });
  return name;
}

const noMember = (): WhitewaterError =>
  new WhitewaterError("not-found", "No member is ready. See: coracle status whitewater");
