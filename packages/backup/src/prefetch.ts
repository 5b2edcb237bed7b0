const MAX_REQUESTS = 16;
const MAX_BYTES = 16 << 20;

/** Yields what `load` returns for each item, in order. It runs ahead by at most 16 items, or 16 MiB and one item. */
export async function* prefetch<T, R>(
  items: Iterable<T> | AsyncIterable<T>,
  load: (item: T) => Promise<R>,
  sizeOf: (item: T) => number = () => 0,
): AsyncGenerator<R> {
  const queue: { readonly result: Promise<R>; readonly sizeBytes: number }[] = [];
  const isFull = () =>
    queue.length >= MAX_REQUESTS || queue.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) >= MAX_BYTES;
  for await (const item of items) {
    const result = load(item);
    // A failure is thrown in its turn, and not at all if the reader stops before.
    result.catch(() => undefined);
    queue.push({ result, sizeBytes: sizeOf(item) });
    while (isFull()) for (const first of queue.splice(0, 1)) yield first.result;
  }
  for (const { result } of queue) yield result;
}

export async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}
