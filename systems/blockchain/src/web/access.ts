/** Access to the API by keys in `X-API-Key`. Each key stands for a role. */
import { createHash, timingSafeEqual } from "node:crypto";
import { BlockchainError } from "../errors.ts";

/** The role that a route requires. Routes for `wallet` also accept the admin's key. */
export type Access = "open" | "wallet" | "admin";

export interface ApiKeys {
  readonly admin: string;
  readonly wallet: string;
}

/** Example keys that an earlier quick start printed. Everyone knows them, so they are never accepted. */
const published: ReadonlySet<string> = new Set(["admin-secret", "wallet-secret"]);

export const isPublished = (key: string): boolean => published.has(key);

const MAX_KEY_LENGTH = 256;

/**
 * Returns a function that checks one request. It throws BlockchainError("unauthorized") if the key is missing or
 * unknown, and BlockchainError("forbidden") if the key's role is not sufficient.
 */
export function createKeyCheck(keys: ApiKeys): (access: Access, key: string | undefined) => void {
  const digests = { admin: digest(keys.admin), wallet: digest(keys.wallet) };
  return (access, key) => {
    if (access === "open") return;
    if (key === undefined || key.length > MAX_KEY_LENGTH) throw unauthorized();
    if (isPublished(key)) throw publishedKeyError(key);
    const given = digest(key);
    // Always compare both, using digests of the same length, so that the duration reveals nothing about the keys.
    const isAdmin = timingSafeEqual(given, digests.admin);
    const isWallet = timingSafeEqual(given, digests.wallet);
    if (!isAdmin && !isWallet) throw unauthorized();
    if (access === "admin" && !isAdmin) throw new BlockchainError("forbidden", "this needs the admin's key");
  };
}

const digest = (key: string): Buffer => createHash("sha256").update(key).digest();

const unauthorized = (): BlockchainError =>
  new BlockchainError("unauthorized", "send a valid key in the header X-API-Key");

const publishedKeyError = (key: string): BlockchainError =>
  new BlockchainError(
    "unauthorized",
    `${key} has been published and no longer works. This node's own keys are in the Secret blockchain-secrets, ` +
      "or in api-keys.env beside its wallets",
  );
