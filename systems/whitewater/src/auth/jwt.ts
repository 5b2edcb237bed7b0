/**
 * JSON Web Tokens (JWT) that contain the user's name. Any member with the key can verify them, so they need not be
 * stored or replicated.
 */
import { createPrivateKey, createPublicKey, type KeyObject } from "node:crypto";
import { readFileSync } from "node:fs";
import type { JWTPayload } from "jose";
import { messageOf, WhitewaterError } from "../errors.ts";
import { refuse } from "../refusals.ts";
import type { JwtOptions } from "./token-option.ts";
import type { Identity, Tokens } from "./tokens.ts";

type Key = KeyObject | Uint8Array;
interface Keys {
  /** Undefined if tokens are issued elsewhere. */
  readonly signing: Key | undefined;
  readonly checking: Key;
}

interface VerifiedToken {
  readonly identity: Identity;
  readonly untilMs: number;
}

/** How many checked tokens to remember, because checking a signature takes longer than the rest of a call. */
const MAX_CHECKED = 10_000;

/** `nowMs` is the time of day. Rejects with WhitewaterError `config` if the keys don't fit the method or each other. */
export async function openJwt(options: JwtOptions, nowMs: () => number = Date.now): Promise<Tokens> {
  const { signMethod: alg, ttlMs } = options;
  const { SignJWT, jwtVerify } = await import("jose");
  const { signing, checking } = readKeys(options);
  const checked = new Map<string, VerifiedToken>();

  const sign = (key: Key, user: string, revision: number): Promise<string> =>
    new SignJWT({ username: user, revision })
      .setProtectedHeader({ alg, typ: "JWT" })
      .setExpirationTime(Math.floor((nowMs() + ttlMs) / 1000))
      .sign(key);
  const check = async (token: string): Promise<Identity | undefined> => {
    const verified = await jwtVerify(token, checking, { algorithms: [alg], currentDate: new Date(nowMs()) }).catch(
      () => undefined,
    );
    const found = verified && claimsIn(verified.payload);
    if (found === undefined) return undefined;
    if (checked.size >= MAX_CHECKED) checked.clear();
    checked.set(token, found);
    return found.identity;
  };
  const find = (token: string): Identity | undefined | Promise<Identity | undefined> => {
    const known = checked.get(token);
    if (known === undefined) return check(token);
    return known.untilMs > nowMs() ? known.identity : undefined;
  };

  if (signing !== undefined && (await find(await checkKeysWork(sign(signing, "root", 0)))) === undefined)
    throw unusable("pub-key does not belong to priv-key");
  checked.clear();
  return {
    async issue(user, revision) {
      if (signing === undefined) throw refuse("verify-only");
      return sign(signing, user, revision);
    },
    find,
    stop: () => checked.clear(),
  };
}

/** Reads the same claims as etcd. A token without an expiry time is valid until its revision is outdated. */
function claimsIn({ username, revision, exp }: JWTPayload): VerifiedToken | undefined {
  if (typeof username !== "string" || typeof revision !== "number") return undefined;
  return { identity: { user: username, revision }, untilMs: (exp ?? Number.POSITIVE_INFINITY) * 1000 };
}

/** Signs one token at the start, so that a problem with the keys is found then and not by the first client. */
const checkKeysWork = (signed: Promise<string>): Promise<string> =>
  signed.catch((cause: unknown) => {
    throw unusable(messageOf(cause), cause);
  });

const unusable = (why: string, cause?: unknown): WhitewaterError =>
  new WhitewaterError("config", `--auth-token: the keys can't be used: ${why}`, { cause });

/** The type of key that a signing method needs, by the first letters of the method. */
const keyTypes: Readonly<Record<string, string>> = { RS: "rsa", PS: "rsa", ES: "ec", Ed: "ed25519" };

function readKeys({ signMethod, privateKeyFile, publicKeyFile }: JwtOptions): Keys {
  const wanted = keyTypes[signMethod.slice(0, 2)];
  if (!signMethod.startsWith("HS") && wanted === undefined)
    throw unusable(`"${signMethod}" is not a sign-method; RS256, ES256 and HS256 are some`);
  const file = privateKeyFile ?? (wanted && publicKeyFile);
  if (file === undefined) throw unusable("priv-key names no file");
  try {
    if (wanted === undefined) {
      const secret = readFileSync(file);
      return { signing: secret, checking: secret };
    }
    const signing = privateKeyFile === undefined ? undefined : createPrivateKey(readFileSync(privateKeyFile));
    const checking = createPublicKey(readFileSync(publicKeyFile ?? file));
    const found = [checking, ...(signing ? [signing] : [])].map((key) => key.asymmetricKeyType);
    if (found.some((type) => type !== wanted)) throw unusable(`${signMethod} takes keys of type ${wanted}`);
    return { signing, checking };
  } catch (cause) {
    throw cause instanceof WhitewaterError ? cause : unusable(messageOf(cause), cause);
  }
}
