/**
 * Follows `config.yaml` while the cluster runs. Changed images apply at once; other changes wait for the next start,
 * and `coracle cluster status` says so.
 */
import { unwatchFile, watch, watchFile } from "node:fs";
import { basename, dirname } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { Cluster, ClusterOptions } from "@coracle/cluster";
import { readClusterConfig } from "./cluster-config.ts";

/** Editors write a file in several steps. */
const SETTLE_MS = 200;
const POLL_MS = 500;

/**
 * `onWarning` gets what the user should know about the file, or undefined if everything in it applies, whenever that
 * changes. Returns the stop function.
 */
export function watchSettings(
  path: string,
  initial: ClusterOptions,
  cluster: Pick<Cluster, "mapImages">,
  onWarning: (text: string | undefined) => void,
): () => void {
  let timer: NodeJS.Timeout | undefined;
  let lastWarning: string | undefined;
  const apply = async () => {
    const text = await applySettings(path, initial, cluster);
    if (text !== lastWarning) onWarning(text);
    lastWarning = text;
  };
  const changed = () => {
    clearTimeout(timer);
    timer = setTimeout(() => void apply(), SETTLE_MS).unref();
  };
  const unwatch = watchOrPoll(path, changed);
  changed(); // the file may have changed since `initial` was read
  return () => {
    clearTimeout(timer);
    unwatch();
  };
}

/** Linux limits how many files a user's programs can watch. Beyond that limit, this polls. */
function watchOrPoll(path: string, changed: () => void): () => void {
  try {
    const watcher = watch(dirname(path), { persistent: false }, (_event, name) => {
      if (name === null || name === basename(path)) changed();
    });
    watcher.on("error", () => watcher.close()); // the folder is gone
    return () => watcher.close();
  } catch {
    watchFile(path, { persistent: false, interval: POLL_MS }, changed);
    return () => unwatchFile(path, changed);
  }
}

async function applySettings(path: string, initial: ClusterOptions, cluster: Pick<Cluster, "mapImages">) {
  try {
    const { images = {}, ...rest } = await readClusterConfig(path);
    cluster.mapImages(images);
    const waiting = changedSettings(initial, rest);
    return waiting.length > 0 ? `changes of ${waiting.join(", ")} apply after the next start` : undefined;
  } catch (error) {
    return `not applied: ${(error as Error).message}`;
  }
}

/** The names of settings other than `images` that differ. */
const changedSettings = (initial: ClusterOptions, now: ClusterOptions): string[] =>
  [...new Set([...Object.keys(initial), ...Object.keys(now)])]
    .filter((name) => name !== "images")
    .filter((name) => !isDeepStrictEqual(initial[name as keyof ClusterOptions], now[name as keyof ClusterOptions]));
