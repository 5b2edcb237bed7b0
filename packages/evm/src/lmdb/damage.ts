/**
 * Tells the owner of a folder about damage that any thread meets in it. The error alone would not do: on the threads of
 * JSON-RPC it ends in the answer to a client.
 */
import { resolve, sep } from "node:path";
import { BroadcastChannel } from "node:worker_threads";
import { type Damage, DamageError } from "@coracle/base/integrity";

const CHANNEL = "coracle-evm-damage";
const watchers = new Set<(damage: Damage) => void>();

/** Tells those who watch the file, and returns the error to throw. */
export function reportDamage(damage: Damage, options?: ErrorOptions): DamageError {
  for (const watcher of watchers) watcher(damage);
  const channel = new BroadcastChannel(CHANNEL);
  channel.postMessage(damage);
  channel.close();
  return new DamageError(damage, options);
}

/**
 * Calls the listener with the first damage in `dir`, unless the returned function was called before. If this thread
 * finds the damage, the call comes in the middle of that read.
 */
export function watchDamage(dir: string, listener: (damage: Damage) => void): () => void {
  const channel = new BroadcastChannel(CHANNEL);
  const stop = (): void => {
    if (watchers.delete(watcher)) channel.close();
  };
  const watcher = (damage: Damage): void => {
    if (!watchers.has(watcher) || !(resolve(damage.file) + sep).startsWith(resolve(dir) + sep)) return;
    stop();
    listener(damage);
  };
  watchers.add(watcher);
  channel.onmessage = (message) => watcher((message as { readonly data: Damage }).data);
  channel.unref();
  return stop;
}
