/** The size of changes in memory. */
export interface Size {
  readonly count: number;
  readonly sizeBytes: number;
}

export function sumOf(sizes: readonly Size[]): Size {
  let [count, sizeBytes] = [0, 0];
  for (const size of sizes) {
    count += size.count;
    sizeBytes += size.sizeBytes;
  }
  return { count, sizeBytes };
}
