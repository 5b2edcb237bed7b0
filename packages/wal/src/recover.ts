/** Opens a log's files after a stop or a crash. It changes nothing before it knows that no durable record is lost. */
import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { DurableEnd, readDurableEnd } from "./durable-end.ts";
import { corrupt } from "./errors.ts";
import { syncFolder } from "./replace.ts";
import { Segment } from "./segment.ts";
import type { LostTail, WalOptions } from "./types.ts";

export interface Recovered {
  readonly segments: Segment[];
  readonly durableEnd: DurableEnd;
}

export async function recover(options: Required<WalOptions>): Promise<Recovered> {
  const { dir, reserveBytes, onLostTail, onTornTail } = options;
  const names = (await readdir(dir)).filter((name) => name.endsWith(".wal")).sort();
  const paths = names.map((name) => join(dir, name));
  const segments: Segment[] = [];
  let durableEnd: DurableEnd | undefined;
  try {
    await openSegments(paths, segments, options);
    const last = segments.at(-1);
    const lastIndex = (last?.nextIndex ?? 1) - 1;
    const durableIndex = await readDurableEnd(dir);
    if (durableIndex > lastIndex) {
      const problem = `the log ends at record ${lastIndex}, but records up to ${durableIndex} had been acknowledged`;
      await onLostTail({ file: paths.at(-1) ?? dir, problem, lastIndex, durableIndex });
    } else if (last?.isTorn) onTornTail(last.path, lastIndex);
    durableEnd = await DurableEnd.open(dir);
    if (durableIndex > lastIndex) await durableEnd.lower(lastIndex);
    for (const headless of paths.slice(segments.length)) await rm(headless);
    // A killed process may have left whole records that are not on the disk yet. From here on they count as durable.
    if (last) await (last.isTorn ? last.trim() : last.sync());
    else segments.push(await Segment.create(dir, 1, reserveBytes));
    await syncFolder(dir);
    durableEnd.raise(lastIndex);
    return { segments, durableEnd };
  } catch (error) {
    await Promise.all([...segments, durableEnd].map((file) => file?.close()));
    throw error;
  }
}

/** The default of `onLostTail`. */
export function refuseLostTail({ file, problem }: LostTail): never {
  throw corrupt(file, problem);
}

/** Adds them to `segments`, so that the caller can close them after an error. Leaves out a last file without a header. */
async function openSegments(paths: readonly string[], segments: Segment[], options: Required<WalOptions>) {
  const { dir, reserveBytes, scansLazily } = options;
  for (const [position, path] of paths.entries()) {
    // Always scan the last two files: the last may be incomplete, and appends then go to the one before it.
    const segment =
      scansLazily && position < paths.length - 2
        ? await Segment.openUnscanned(path, paths[position + 1] as string, reserveBytes)
        : await Segment.recover(path, position === paths.length - 1, reserveBytes);
    if (!segment) return;
    const previous = segments.at(-1);
    segments.push(segment);
    if (previous && previous.nextIndex !== segment.firstIndex) {
      const records = `records ${previous.nextIndex} to ${segment.firstIndex - 1}`;
      throw corrupt(dir, `it lacks ${records}: a segment file is missing before ${path}`);
    }
  }
}
