/** Signed tokens (RFC 7519). The algorithm is always ES256, so a token's header can't select another one. */
import { createHash, type KeyObject, sign, verify, type webcrypto } from "node:crypto";

const MAX_TOKEN_BYTES = 8 * 1024;

const encode = (value: unknown): string => Buffer.from(JSON.stringify(value)).toString("base64url");

/** The id of a public key, which a token's header contains as `kid`. */
export function keyId(publicKey: KeyObject): string {
  const der = publicKey.export({ type: "spki", format: "der" });
  return createHash("sha256").update(der).digest("base64url");
}

/** A public key in JSON (RFC 7517). */
export interface PublicJwk extends webcrypto.JsonWebKey {
  readonly use: "sig";
  readonly kid: string;
  readonly alg: "ES256";
}

export const publicJwk = (key: KeyObject): PublicJwk => ({
  ...key.export({ format: "jwk" }),
  use: "sig",
  kid: keyId(key),
  alg: "ES256",
});

export function signJwt(claims: object, key: KeyObject, kid: string): string {
  const body = `${encode({ alg: "ES256", kid })}.${encode(claims)}`;
  const signature = sign("sha256", Buffer.from(body), { key, dsaEncoding: "ieee-p1363" });
  return `${body}.${signature.toString("base64url")}`;
}

/**
 * The claims of a token with a valid signature; undefined for anything else. The caller must check the times and the
 * audience.
 */
export function verifyJwt(token: string, key: KeyObject): Record<string, unknown> | undefined {
  if (token.length > MAX_TOKEN_BYTES) return undefined;
  const [header, payload, signature, ...rest] = token.split(".");
  if (!header || !payload || !signature || rest.length > 0) return undefined;
  if (decode(header)?.alg !== "ES256") return undefined;
  const bytes = Buffer.from(signature, "base64url");
  const isGenuine = verify("sha256", Buffer.from(`${header}.${payload}`), { key, dsaEncoding: "ieee-p1363" }, bytes);
  return isGenuine ? decode(payload) : undefined;
}

function decode(part: string): Record<string, unknown> | undefined {
  try {
    const value: unknown = JSON.parse(Buffer.from(part, "base64url").toString());
    return typeof value === "object" && value !== null ? (value as Record<string, unknown>) : undefined;
  } catch {
    return undefined;
  }
}
