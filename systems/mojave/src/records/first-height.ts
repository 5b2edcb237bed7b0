import type { ChainReader } from "@coracle/evm";

/**
 * The height of the oldest block after genesis that this chain has. It is above 1 if the chain was pruned, or began
 * with a copy of a pruned one.
 */
export function firstHeight({ reader }: { readonly reader: ChainReader }): bigint {
  const { oldest } = reader.heads();
  return (oldest && reader.header(oldest)?.number) ?? 1n;
}
