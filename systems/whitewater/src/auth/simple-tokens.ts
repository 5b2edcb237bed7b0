/**
 * Random tokens. Every member learns of them through the log, but only as a hash, so that nobody can find them on a
 * disk. Each member counts a token's lifetime from its last use there, and accepts only tokens issued since the member
 * started. Clients sign in again when their token is refused.
 */
import { hash, randomBytes } from "node:crypto";
import type { Draft } from "../proto/message.ts";
import type { Request } from "../store/commands.ts";
import type { Store } from "../store/types.ts";
import type { Identity, Tokens } from "./tokens.ts";

export interface SimpleTokensOptions {
  readonly store: Pick<Store, "applied" | "subscribeToAccounts">;
  readonly signIn: (request: Draft<Request<"signIn">>, signal?: AbortSignal) => Promise<unknown>;
  readonly ttlMs: number;
  /** The last log index at startup. Entries up to it are replayed, but their tokens are not accepted again. */
  readonly startIndex: number;
  /** Monotonic. */
  readonly nowMs: () => number;
}

interface IssuedToken {
  readonly user: string;
  readonly expiresAtMs: number;
}

const MAX_TOKENS = 100_000;

export function createSimpleTokens(options: SimpleTokensOptions): Tokens {
  const { store, signIn, ttlMs, startIndex, nowMs } = options;
  /** By hash, in the order in which they expire. */
  const tokensByHash = new Map<string, IssuedToken>();

  const forgetOldest = (): void => {
    const now = nowMs();
    for (const [token, { expiresAtMs }] of tokensByHash) {
      if (expiresAtMs > now && tokensByHash.size <= MAX_TOKENS) return;
      tokensByHash.delete(token);
    }
  };
  const remember = (user: string, token: string): void => {
    tokensByHash.delete(token);
    tokensByHash.set(token, { user, expiresAtMs: nowMs() + ttlMs });
    forgetOldest();
  };

  const unsubscribe = store.subscribeToAccounts({
    signedIn(user, token) {
      if (store.applied() >= startIndex) remember(user, token);
    },
    signedOut(name) {
      for (const [token, { user }] of tokensByHash) if (name === undefined || user === name) tokensByHash.delete(token);
    },
    permissionsChanged: () => undefined,
  });

  return {
    async issue(name, revision, signal) {
      const token = randomBytes(24).toString("base64url");
      await signIn({ name, token: Buffer.from(hashOf(token), "latin1"), revision }, signal);
      return token;
    },
    find(token): Identity | undefined {
      const hashed = hashOf(token);
      const found = tokensByHash.get(hashed);
      if (found === undefined || found.expiresAtMs <= nowMs()) return undefined;
      remember(found.user, hashed);
      return { user: found.user };
    },
    stop: unsubscribe,
  };
}

const hashOf = (token: string): string => hash("sha256", token, "binary");
