/** The interval of watch progress notifications. As in etcd: at least 100 ms, and 0 means ten minutes. */
const MIN_INTERVAL_MS = 100;
const DEFAULT_MS = 600_000;

/** How often idle watches report their revision, for the configured interval. */
export const progressInterval = (configuredMs: number): number =>
  configuredMs === 0 ? DEFAULT_MS : Math.max(MIN_INTERVAL_MS, configuredMs);
