/** Starts a node from a UTXO snapshot: reads the settings, loads the file, and reloads the wallets afterwards. */
import type { Logger } from "@coracle/pod";
import type { Chain } from "../chain/types.ts";
import { BlockchainError, type BlockchainErrorCode } from "../errors.ts";
import { hashFromText } from "../primitives/hash.ts";

/**
 * The errors after which loading is retried, and the delay in milliseconds. That for a full disk is long, because each
 * attempt first reads the whole file, which may take minutes.
 */
const RETRY_DELAYS_MS: Partial<Record<BlockchainErrorCode, number>> = {
  // The header of the snapshot's block has not come yet.
  "not-found": 1_000,
  busy: 1_000,
  "disk-full": 60_000,
};

export interface SnapshotSettings {
  readonly snapshot: string | undefined;
  readonly snapshotHash: string | undefined;
}

/** In internal byte order. Throws `bad-config`. */
export function trustedHash({ snapshot, snapshotHash }: SnapshotSettings): Buffer | undefined {
  if (snapshotHash === undefined) {
    if (snapshot === undefined) return undefined;
    throw new BlockchainError(
      "bad-config",
      "SNAPSHOT needs SNAPSHOT_HASH, the txoutset_hash that dumptxoutset showed.",
    );
  }
  const hash = hashFromText(snapshotHash.toLowerCase());
  if (hash) return hash;
  throw new BlockchainError("bad-config", "SNAPSHOT_HASH is not a hash: it has 64 hexadecimal digits.");
}

export interface SnapshotDependencies {
  readonly chain: Pick<Chain, "snapshot">;
  /** The file to load. Undefined: `loadtxoutset` names it. */
  readonly path: string | undefined;
  /** Has the wallets read their history again. */
  readonly reload: () => Promise<void>;
  readonly logger: Logger;
}

/** Returns a stop function, which waits for a running load or reload. */
export function followSnapshot({
  chain: { snapshot },
  path,
  reload,
  logger,
}: SnapshotDependencies): () => Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  let isStopped = false;
  let reloading: Promise<void> = Promise.resolve();
  const stop = snapshot.onChange(() => {
    reloading = reloading.then(reload).catch((error: unknown) => {
      if (!isStopped) logger.error("the wallets could not be loaded again", { error });
    });
  });
  let loggedCode: BlockchainErrorCode | undefined;
  const retry = (file: string, { code, message }: BlockchainError): void => {
    // Attempts may be a second apart, so only a new reason is logged.
    if (code !== loggedCode)
      logger[code === "disk-full" ? "warn" : "info"]("the snapshot can't be loaded yet", { file, reason: message });
    loggedCode = code;
    timer = setTimeout(startLoading, RETRY_DELAYS_MS[code], file);
  };
  const load = async (file: string): Promise<void> => {
    try {
      const { base, coinCount } = await snapshot.load(file);
      logger.info("started from a snapshot", { file, height: base.height, coins: coinCount });
    } catch (error) {
      if (isStopped) return;
      if (error instanceof BlockchainError && RETRY_DELAYS_MS[error.code]) retry(file, error);
      else logger.error("the snapshot can't be loaded; this node waits for loadtxoutset with the right one", { error });
    }
  };
  let loading: Promise<void> | undefined;
  const startLoading = (file: string): void => {
    loading = load(file);
  };
  if (path !== undefined && snapshot.isAwaited) startLoading(path);
  return async () => {
    isStopped = true;
    clearTimeout(timer);
    stop();
    await loading;
    await reloading;
  };
}
