/** Authenticates JSON-RPC callers: by the cookie file, or by the user and password from the settings. */
import { createHash, createHmac, randomBytes, timingSafeEqual } from "node:crypto";
import { rm } from "node:fs/promises";
import { replaceFile } from "@coracle/base/files";
import { BlockchainError } from "../../errors.ts";

const COOKIE_USER = "__cookie__";

export interface RpcAccess {
  /** `header` is the request's Authorization header. */
  isAllowed(header: string | undefined): boolean;
  /** Removes the cookie. */
  close(): Promise<void>;
}

/**
 * Writes a new cookie that only the owner can read. `hashed` are users in the form of Bitcoin Core's `rpcauth`:
 * `user:salt$hash`, where the hash is the HMAC-SHA-256 of the password with the salt as its key.
 */
export async function openAccess(
  cookiePath: string,
  user: string | undefined,
  password: string | undefined,
  hashed: readonly string[] = [],
): Promise<RpcAccess> {
  const users = hashed.map(hashedUser);
  const cookie = `${COOKIE_USER}:${randomBytes(32).toString("hex")}`;
  await rm(cookiePath, { force: true });
  // Tools wait for the file and read it at once, so it must be complete when it appears.
  await replaceFile(cookiePath, cookie, { draft: `${cookiePath}.tmp` });
  const allowed = [cookie, ...(user !== undefined && password ? [`${user}:${password}`] : [])].map(digest);
  return {
    isAllowed(header) {
      const text = credentials(header) ?? "";
      const given = digest(text);
      // Always compare with all, so that the duration reveals nothing.
      const known = allowed.map((each) => timingSafeEqual(each, given));
      return [...known, ...users.map((isUser) => isUser(text))].includes(true);
    },
    close: () => rm(cookiePath, { force: true }),
  };
}

function credentials(header: string | undefined): string | undefined {
  const [, encoded] = /^basic\s+([a-z0-9+/=]+)$/i.exec(header ?? "") ?? [];
  return encoded === undefined ? undefined : Buffer.from(encoded, "base64").toString("utf8");
}

const digest = (text: string): Buffer => createHash("sha256").update(text).digest();

/** Returns a function that checks `user:password`. Throws BlockchainError `config`. */
function hashedUser(text: string): (given: string) => boolean {
  const [, user, salt, hash] = /^([^:]+):([^$]+)\$([0-9a-f]{64})$/i.exec(text) ?? [];
  if (user === undefined || salt === undefined || hash === undefined)
    throw new BlockchainError("config", "Invalid -rpcauth argument.");
  return (given) => {
    const at = given.indexOf(":");
    const found = createHmac("sha256", salt)
      .update(given.slice(at + 1))
      .digest();
    return timingSafeEqual(found, Buffer.from(hash, "hex")) && given.slice(0, at) === user;
  };
}
