import { createHash } from "node:crypto";
import { packageVersion } from "@coracle/base/cli";
import { findLostRanges } from "../catalogue/load.ts";
import type { Base } from "../catalogue/types.ts";
import type { Chunks } from "../destination/types.ts";
import { encrypt } from "../encryption.ts";
import { BackupError, isBackupError } from "../errors.ts";
import { baseFolder, FILE_NAME, manifestKey } from "../format/names.ts";
import { type BaseFile, decodeManifest, encodeRecord, type Manifest } from "../format/records.ts";
import { collect } from "../prefetch.ts";
import type { BaseFacts, ChainMember } from "../source.ts";
import { signRecipients } from "../succession/signed-recipients.ts";
import { HOUR_MS, MINUTE_MS } from "../units.ts";
import { checkNotBehind } from "./claim.ts";
import type { ShardContext } from "./context.ts";
import { sleep, within } from "./runtime.ts";
import { type ChainBackup, writeChain } from "./write-ranges.ts";

/**
 * Without any progress. It outlasts the retries of a request and the completion of an upload.
 * @limit backups: how long a base backup may stall | the backup fails
 */
const STALL_MS = HOUR_MS;
const CLEAN_UP_MS = 30_000;
const RETRIES = 5;
const RETRY_MS = 1000;

interface BaseOptions {
  readonly origin?: BaseFacts;
  /** See `BackupSource.takeBase`. */
  readonly previous?: BaseFacts | undefined;
}

/** Takes a base backup, or records an origin. It counts only once its manifest is stored, which comes last. */
export async function writeBase(context: ShardContext, timeline: string, options: BaseOptions): Promise<Base> {
  const { destination, root, shard, runtime, signal } = context;
  const name = { shard, timeline, startedAtMs: runtime.wallMs(), id: runtime.newId() };
  const key = manifestKey(root, name);
  const written = await writeFiles(context, baseFolder(root, name), options);
  const canHaveStandby = context.source.setClosed !== undefined && written.recipients.length > 0;
  const secret = canHaveStandby ? context.secret?.() : undefined;
  const signature = secret ? await signRecipients(secret, key, written.recipients) : undefined;
  const bytes = encodeRecord(key, { ...written, signature });
  const manifest = decodeManifest(key, bytes);
  await retried(context, () => destination.put(key, bytes, signal));
  return { ...manifest, ...name };
}

async function writeFiles(context: ShardContext, folder: string, { origin, previous }: BaseOptions): Promise<Manifest> {
  const { source, destination, shard, recipients } = context;
  const keys = new Set<string>();
  const files: BaseFile[] = [];
  let chain: ChainBackup | undefined;
  const take = (signal: AbortSignal, extend: () => void) => {
    const write = async (name: string, content: Chunks) => {
      if (!FILE_NAME.test(name) || keys.has(folder + name))
        throw new BackupError("refused", `The file name "${name}" is invalid in a base backup, or is used twice.`);
      keys.add(folder + name);
      files.push({ name, ...(await upload({ ...context, signal }, folder + name, content, extend)) });
    };
    const copyChain = async (member: ChainMember) => {
      chain = await writeChain({ ...context, signal }, member, previous, extend);
      return chain.facts;
    };
    const onSize = (sizeBytes: number) => context.onBaseSize?.(sizeBytes);
    return source.takeBase(shard, write, signal, previous, { onProgress: extend, onSize, copyChain });
  };
  try {
    const facts = origin ?? (await within(context, STALL_MS, take));
    await retried(context, context.confirm);
    if (previous && !source.readLog) checkNotBehind(facts, previous);
    const blocks = chain?.blocks;
    await checkStored(context, folder, { files, ...(blocks && { blocks }) });
    const release = packageVersion("../../package.json", import.meta.url);
    const hasLog = source.readLog !== undefined;
    return {
      release,
      hasLog,
      isOrigin: origin !== undefined,
      recipients,
      facts: { ...facts, timeMs: Math.ceil(facts.timeMs) },
      files,
      ...(blocks && { blocks }),
    };
  } catch (error) {
    // Retention sweeps up what this leaves.
    if (keys.size > 0)
      await within(context, CLEAN_UP_MS, (signal) => destination.delete([...keys], signal)).catch(() => undefined);
    throw error;
  }
}

/** A failover during the last steps should not cost the whole copy. */
async function retried(context: ShardContext, step: () => Promise<void>): Promise<void> {
  const { runtime } = context;
  const startedAtMs = runtime.wallMs();
  for (let left = RETRIES; ; left--) {
    try {
      return await step();
    } catch (error) {
      const isHopeless = left === 0 || isBackupError(error, "denied") || runtime.wallMs() - startedAtMs > MINUTE_MS;
      if (!isHopeless) await sleep(context, RETRY_MS);
      if (isHopeless || context.signal.aborted) throw error;
    }
  }
}

async function upload(context: ShardContext, key: string, content: Chunks, onChunk: () => void) {
  const { destination, recipients, signal } = context;
  const hash = createHash("sha256");
  let sizeBytes = 0;
  async function* measured(): Chunks {
    for await (const chunk of recipients.length > 0 ? encrypt(recipients, content) : content) {
      hash.update(chunk);
      sizeBytes += chunk.length;
      context.onUploaded(chunk.length);
      onChunk();
      yield chunk;
    }
  }
  await destination.put(key, measured(), signal);
  return { sizeBytes, sha256: hash.digest("hex") };
}

async function checkStored(context: ShardContext, folder: string, manifest: Pick<Manifest, "files" | "blocks">) {
  const { destination, root, signal } = context;
  const stored = await collect(destination.list(folder, { signal }));
  const sizes = new Map(stored.map(({ key, sizeBytes }) => [key, sizeBytes]));
  const file = manifest.files.find(({ name, sizeBytes }) => sizes.get(folder + name) !== sizeBytes);
  const lost = file ? folder + file.name : manifest.blocks && (await findLostRanges(context, root))(manifest);
  if (lost) throw new BackupError("missing", `${destination.url} accepted ${lost}, but has not kept it.`);
}
