/** Reads a small JSON file that the cluster replaces while the pod is running. */
import { existsSync, readFileSync, watch } from "node:fs";
import { basename, dirname } from "node:path";

export interface FollowedFile<T> {
  current(): T;
  /** Reads the file now, without telling the listeners. */
  peek(): T;
  onChange(listener: () => void): void;
}

const POLL_MS = 50;

/** Reads the file now and whenever it changes, until `signal` aborts. `absent` is the value while there is no file. */
export function followFile<T>(file: string, absent: T, signal?: AbortSignal): FollowedFile<T> {
  const listeners = new Set<() => void>();
  let text: string | undefined;
  let value = absent;
  const reload = (): void => {
    const latest = read(file);
    if (latest === text) return;
    text = latest;
    value = parse(text, absent);
    for (const listener of listeners) listener();
  };
  // Watch first, so that no change is missed.
  watchOrPoll(file, reload, signal);
  reload();
  return {
    current: () => value,
    peek: () => (existsSync(file) ? parse(read(file), absent) : absent),
    onChange: (listener) => void listeners.add(listener),
  };
}

/**
 * Calls `check` whenever the file may have changed, without keeping the process alive. Linux limits how many of a
 * user's processes can watch files, often to 128, and editors use many of them. Beyond that limit, this polls.
 */
function watchOrPoll(file: string, check: () => void, signal: AbortSignal | undefined): void {
  const poll = (): void => {
    const timer = setInterval(check, POLL_MS).unref();
    signal?.addEventListener("abort", () => clearInterval(timer));
  };
  try {
    // Watch the folder, because the file is replaced by renaming.
    watch(dirname(file), { persistent: false, signal }, (_event, name) => {
      if (name === null || name === basename(file)) check();
    }).once("error", poll);
  } catch {
    poll();
  }
}

/** Undefined if there is no file. It can't be incomplete, since it is replaced atomically. */
function read(file: string): string | undefined {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return undefined;
  }
}

function parse<T>(text: string | undefined, absent: T): T {
  try {
    return text === undefined ? absent : (JSON.parse(text) as T);
  } catch {
    return absent;
  }
}
