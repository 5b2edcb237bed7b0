import type { MempoolPolicy } from "../types.ts";

/** Bitcoin Core's defaults. */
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

/** The fee for a size at a given rate, rounded up. In satoshis, virtual bytes, and satoshis per 1000 virtual bytes. */
export const feeAt = (rate: number, vsize: number): number => Math.ceil((rate * vsize) / 1000);
