import type { MessagePort } from "node:worker_threads";

/**
 * Returns a function that posts several items as one message, because waking another thread costs more than sending
 * most items. The receiver gets arrays.
 *
 * A message leaves once the running callback and its promises are done. If `isReceiverBusy` at its first item, nothing
 * is gained by haste, and it takes the items of the whole turn of the event loop.
 */
export function batchedPost<T>(port: MessagePort, isReceiverBusy = () => false): (item: T) => void {
  let items: T[] = [];
  const flush = () => {
    port.postMessage(items);
    items = [];
  };
  // A tick that a microtask has asked for comes after all other microtasks.
  const flushAfterMicrotasks = () => process.nextTick(flush);
  return (item) => {
    if (items.push(item) > 1) return;
    if (isReceiverBusy()) setImmediate(flush);
    else void resolved.then(flushAfterMicrotasks);
  };
}

const resolved = Promise.resolve();
