/** Puts a base backup on a standby's volume. It is checked as a stream, since the old copy may still be in memory. */
import { BackupError, counted } from "@coracle/backup";
import type { StandbyCopies } from "@coracle/backup/member";
import { isNoSpace } from "@coracle/base";
import { messageOf, systemCode } from "../../errors.ts";
import { addRow, emptySize, LEASE_BYTES } from "../../store/footprint.ts";
import { type Frame, framesOf } from "../../store/frames.ts";
import { digestFrames } from "../../store/snapshot-digest.ts";
import { BASE_FILE } from "../replay.ts";
import { CopyFiles, readSnapshot, writeSnapshot } from "./files.ts";
import { laterReleaseError } from "./later-release.ts";
import { type CopyLimits, diskError, requireMemory } from "./room.ts";

type Load = Parameters<StandbyCopies["load"]>;

/** The free space is measured again after so many bytes. */
const CHECK_EVERY_BYTES = 4 << 20;

export async function loadBase(limits: CopyLimits, context: Load[0], history: Load[1]): Promise<void> {
  const { dir, signal } = context;
  const { files, position } = history.base;
  if (files.join() !== BASE_FILE) throw laterReleaseError("The base backup");
  try {
    const sizeBytes = await writeSnapshot(dir, whileDiskHasRoom(limits, history.read(BASE_FILE)), signal);
    await checkBase(limits, context, history.base, sizeBytes);
    await CopyFiles.begin(dir, position);
  } catch (error) {
    throw isNoSpace(error) ? diskError(undefined, error) : error;
  }
}

/** The old copy's log and the member's own must not find the disk full. */
async function* whileDiskHasRoom({ freeBytes }: CopyLimits, chunks: AsyncIterable<Uint8Array>) {
  let uncheckedBytes = CHECK_EVERY_BYTES;
  for await (const chunk of chunks) {
    uncheckedBytes += chunk.length;
    if (uncheckedBytes >= CHECK_EVERY_BYTES) {
      if ((await freeBytes()) < chunk.length) throw diskError();
      uncheckedBytes = 0;
    }
    yield chunk;
  }
}

/** The archive has checked these bytes, so whatever is unknown in them was written on purpose. */
async function checkBase(limits: CopyLimits, context: Load[0], base: Load[1]["base"], sizeBytes: number) {
  let readBytes = 0;
  const chunks = counted(readSnapshot(context.dir, context.signal), (bytes) => {
    readBytes += bytes;
    context.onChecked(readBytes / sizeBytes);
  });
  let isLater = false;
  const frames = framesOf(chunks, () => {
    isLater = true;
  });
  const digest = await digestFrames(whileMemoryHasRoom(limits, frames)).catch((cause: unknown) => {
    if (isLater) return undefined;
    if (systemCode(cause) !== "bad-snapshot") throw cause;
    throw new BackupError("damaged", `The base backup is damaged: ${messageOf(cause)}.`, { cause });
  });
  if (isLater) throw laterReleaseError("The base backup");
  if (digest !== base.digest) throw new BackupError("damaged", "The base backup does not have its recorded digest.");
}

async function* whileMemoryHasRoom({ memory }: CopyLimits, frames: AsyncIterable<Frame>): AsyncIterable<Frame> {
  const size = emptySize();
  let compactRevision = 0;
  for await (const frame of frames) {
    compactRevision = frame.totals?.compactRevision ?? compactRevision;
    // A compaction leaves each key one older revision at most.
    for (const row of frame.versions) addRow(size, row, row.version === 1 || row.modRevision < compactRevision);
    size.heapBytes += frame.leases.length * LEASE_BYTES;
    requireMemory(size, memory);
    yield frame;
  }
}
