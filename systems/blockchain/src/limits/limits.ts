/** The limits that follow from the node's memory. docs/guides/blockchain-limits.md lists all limits. */
import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";

/** More memory than this raises no limit. */
const MAX_MEMORY_BYTES = 4 * 2 ** 30;

/** Node.js gives its heap half of a container's memory, and so does the embedded cluster, which has no cgroups. */
const memoryBytes = Math.min(
  process.constrainedMemory() || totalmem(),
  totalmem(),
  2 * getHeapStatistics().heap_size_limit,
  MAX_MEMORY_BYTES,
);

const oneFor = (bytes: number): number => Math.floor(memoryBytes / bytes);

export const limits = {
  /** One answer, or all answers of a batch. */
  answerBytes: oneFor(8),
  /** The coins that a scan finds, or that a check of the chain undoes. */
  coins: oneFor(2048),
  /** The keys that one wallet watches. */
  watchedKeys: oneFor(2048),
  /** The keys that a call derives to fill in a PSBT. */
  signingKeys: oneFor(8192),
  /** The earlier transactions that a PSBT takes in. */
  psbtBytes: oneFor(16),
};
