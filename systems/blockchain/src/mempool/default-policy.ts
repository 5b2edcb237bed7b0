import type { MempoolPolicy } from "./types.ts";

/** The mempool's default policy, which is Bitcoin Core's. */
export const defaultPolicy: Omit<MempoolPolicy, "maxSizeBytes"> = {
  requireStandard: true,
  minRelayFeeRate: 1000,
  incrementalFeeRate: 1000,
  dustFeeRate: 3000,
  maxDataBytes: 83,
  allowsBareMultisig: true,
  bytesPerSigop: 20,
  maxAncestors: 25,
  maxAncestorVbytes: 101_000,
  maxDescendants: 25,
  maxDescendantVbytes: 101_000,
  replacement: "signaled",
  maxReplaced: 100,
  expirySeconds: 336 * 3600,
  maxOrphans: 100,
};
