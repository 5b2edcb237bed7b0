import type { MessagePort } from "node:worker_threads";

/**
 * Returns a function that posts several items as one message, because waking another thread costs more than sending
 * most items. The receiver gets arrays.
 *
 * A message takes the items of one turn of the event loop. If `isUrgent` at its first item, it leaves as soon as the
 * running callback and its promises are done.
 */
export function batchedPost<T>(port: MessagePort, isUrgent: () => boolean): (item: T) => void {
  let items: T[] = [];
  const flush = () => {
    port.postMessage(items);
    items = [];
  };
  // A tick that a microtask has asked for comes after all other microtasks.
  const flushAfterMicrotasks = () => process.nextTick(flush);
  return (item) => {
    if (items.push(item) > 1) return;
    if (isUrgent()) void resolved.then(flushAfterMicrotasks);
    else setImmediate(flush);
  };
}

const resolved = Promise.resolve();
