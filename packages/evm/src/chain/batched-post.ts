import type { MessagePort } from "node:worker_threads";

/**
 * Returns a function that posts several items as one message, because waking another thread costs more than sending
 * most items. The receiver gets arrays.
 *
 * A batch is normally sent at the end of the event loop's turn. If `isUrgent` returns true when the first item is
 * added, the batch is sent earlier: as soon as the current callback and its microtasks have finished.
 */
export function batchedPost<T>(port: MessagePort, isUrgent: () => boolean): (item: T) => void {
  let items: T[] = [];
  const flush = () => {
    port.postMessage(items);
    items = [];
  };
  // A `nextTick` that is scheduled from a microtask runs after all other microtasks.
  const flushAfterMicrotasks = () => process.nextTick(flush);
  return (item) => {
    if (items.push(item) > 1) return;
    if (isUrgent()) void resolved.then(flushAfterMicrotasks);
    else setImmediate(flush);
  };
}

const resolved = Promise.resolve();
