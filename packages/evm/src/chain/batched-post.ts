import type { MessagePort } from "node:worker_threads";

/**
 * Returns a function that posts all items of one turn of the event loop as one message. Waking another thread costs
 * more than sending most items. The receiver gets arrays.
 */
export function batchedPost<T>(port: MessagePort): (item: T) => void {
  let items: T[] = [];
  return (item) => {
    if (items.push(item) > 1) return;
    setImmediate(() => {
      port.postMessage(items);
      items = [];
    });
  };
}
