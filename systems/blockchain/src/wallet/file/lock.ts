/**
 * Prevents two processes from using the same wallet file. Each would overwrite what the other saved, including keys.
 *
 * A plain lock file remains when its process dies, and the process id in it means nothing in another container. So this
 * uses LevelDB's lock, which belongs to the operating system and is released however its process ends. Node.js itself
 * offers no such lock.
 */
import { mkdir, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { ClassicLevel } from "classic-level";
import { messageOf } from "../../errors.ts";
import { WalletError } from "../../wallet-error.ts";

/** Resolves with a function that releases the lock. Rejects with `bad-file` while another process holds it. */
export async function lockFile(path: string): Promise<() => Promise<void>> {
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  // The database is empty. Without this file LevelDB starts it anew, so damage to it keeps nobody from the wallets.
  await rm(join(`${path}.lock`, "CURRENT"), { force: true }).catch(() => undefined);
  const lock = new ClassicLevel(`${path}.lock`);
  try {
    await lock.open();
  } catch (cause) {
    throw new WalletError("bad-file", refusal(path, cause), { cause });
  }
  return () => lock.close();
}

function refusal(path: string, error: unknown): string {
  const { cause } = error as { readonly cause?: unknown };
  return (cause as { readonly code?: unknown } | undefined)?.code === "LEVEL_LOCKED"
    ? `Another process has ${path} open. Stop it, or give this node another WALLET_FILE.`
    : `${path} can't be locked: ${messageOf(cause ?? error)}`;
}
