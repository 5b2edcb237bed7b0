/**
 * Bearer tokens: the administrator's, and those of service accounts. The latter are JWTs that are bound to an account
 * and possibly to a pod. Such a token is valid while the account, and the pod if there is one, still exist with the
 * same uid. This is checked on every request, but the signature only once.
 */
import { randomUUID, timingSafeEqual } from "node:crypto";
import type { PodRef } from "../../kubelet/types.ts";
import { StatusError } from "../../machinery/errors.ts";
import { timestamp } from "../../machinery/time.ts";
import type { IssuedToken, TokenRequest } from "../../machinery/token-request.ts";
import type { Clock, Registry } from "../../machinery/types.ts";
import type { Pki } from "../pki/pki.ts";
import { keyId, type PublicJwk, publicJwk, signJwt, verifyJwt } from "./jwt.ts";
import { adminUser, serviceAccountGroups, serviceAccountUsername, type UserInfo, withAuthenticated } from "./user.ts";

export interface Tokens {
  readonly issuer: string;
  /** The public key with which others can verify tokens. */
  readonly verificationKey: PublicJwk;
  readonly adminToken: string;
  /** Rejects with NotFound if the account or the pod does not exist. */
  issueToken(request: TokenRequest): Promise<IssuedToken>;
  /** The token's user. Undefined if it is invalid, or meant for none of `audiences` (default: the API server). */
  authenticate(token: string, audiences?: readonly string[]): AuthenticatedToken | undefined;
}

export interface AuthenticatedToken {
  readonly user: UserInfo;
  readonly audiences: readonly string[];
}

interface BoundObject {
  readonly name: string;
  readonly uid: string;
}

interface Claims {
  readonly iss: string;
  readonly sub: string;
  readonly aud: readonly string[];
  readonly exp: number;
  readonly jti: string;
  readonly "kubernetes.io": {
    readonly namespace: string;
    readonly serviceaccount: BoundObject;
    readonly pod?: BoundObject;
    readonly node?: BoundObject;
  };
}

/** A token with a valid signature, and its user. Both are cached, so that they are computed only once. */
interface VerifiedToken {
  readonly claims: Claims;
  readonly user: UserInfo;
}

const DEFAULT_EXPIRATION_SECONDS = 3600;
const MAX_CACHED_TOKENS = 4096;

export interface TokenDependencies {
  readonly pki: Pki;
  readonly registry: Registry;
  readonly clock: Clock;
  /** The cluster's DNS domain, which is part of the issuer's name. */
  readonly domain?: string;
}

export function openTokens({ pki, registry, clock, domain = "cluster.local" }: TokenDependencies): Tokens {
  const issuer = `https://kubernetes.default.svc.${domain}`;
  const kid = keyId(pki.tokenPublicKey);
  const verified = new Map<string, VerifiedToken>();
  const isAdmin = sameSecret(pki.adminToken);

  function verifyCached(token: string): VerifiedToken | undefined {
    const known = verified.get(token);
    if (known !== undefined) return known;
    const claims = verifyJwt(token, pki.tokenPublicKey) as Claims | undefined;
    if (claims === undefined || claims.iss !== issuer) return undefined;
    if (verified.size >= MAX_CACHED_TOKENS) verified.clear();
    const entry = { claims, user: userOf(claims) };
    verified.set(token, entry);
    return entry;
  }

  return {
    issuer,
    verificationKey: publicJwk(pki.tokenPublicKey),
    adminToken: pki.adminToken,
    async issueToken(request) {
      const nowSeconds = Math.floor(clock.now() / 1000);
      const claims = claimsFor(registry, request, issuer, nowSeconds);
      const expiresAt = timestamp(claims.exp * 1000);
      return { token: signJwt(claims, pki.tokenKey, kid), expiresAt };
    },
    authenticate(token, wanted = [issuer]) {
      if (isAdmin(token)) return { user: adminUser, audiences: wanted };
      const entry = verifyCached(token);
      if (entry === undefined || !isLive(registry, entry.claims, clock.now())) return undefined;
      const audiences = wanted.filter((audience) => entry.claims.aud.includes(audience));
      return audiences.length > 0 ? { user: entry.user, audiences } : undefined;
    },
  };
}

function claimsFor(registry: Registry, request: TokenRequest, issuer: string, nowSeconds: number) {
  const { namespace, serviceAccount, audiences = [], expirationSeconds = DEFAULT_EXPIRATION_SECONDS } = request;
  const account = registry.get("serviceaccounts", namespace, serviceAccount);
  if (account === undefined) throw notFound("serviceaccounts", serviceAccount);
  return {
    aud: audiences.length > 0 ? audiences : [issuer],
    exp: nowSeconds + expirationSeconds,
    iat: nowSeconds,
    iss: issuer,
    jti: randomUUID(),
    "kubernetes.io": {
      namespace,
      ...(request.pod !== undefined && podClaims(registry, { namespace, name: request.pod })),
      serviceaccount: { name: serviceAccount, uid: account.metadata.uid },
    },
    nbf: nowSeconds,
    sub: serviceAccountUsername(namespace, serviceAccount),
  };
}

function podClaims(registry: Registry, ref: PodRef) {
  const pod = registry.get("pods", ref.namespace, ref.name);
  if (pod === undefined) throw notFound("pods", ref.name);
  const node = pod.spec?.nodeName === undefined ? undefined : registry.get("nodes", "", pod.spec.nodeName);
  return {
    ...(node && { node: { name: node.metadata.name, uid: node.metadata.uid } }),
    pod: { name: pod.metadata.name, uid: pod.metadata.uid },
  };
}

const notFound = (resource: string, name: string) =>
  new StatusError("NotFound", `${resource} "${name}" not found`, { name, kind: resource });

function isLive(registry: Registry, claims: Claims, nowMs: number): boolean {
  if (claims.exp * 1000 <= nowMs) return false;
  const { namespace, serviceaccount, pod } = claims["kubernetes.io"];
  if (registry.get("serviceaccounts", namespace, serviceaccount.name)?.metadata.uid !== serviceaccount.uid)
    return false;
  return pod === undefined || registry.get("pods", namespace, pod.name)?.metadata.uid === pod.uid;
}

function userOf(claims: Claims): UserInfo {
  const { namespace, serviceaccount, pod, node } = claims["kubernetes.io"];
  const extra: Record<string, readonly string[]> = {
    "authentication.kubernetes.io/credential-id": [`JTI=${claims.jti}`],
  };
  if (node !== undefined) {
    extra["authentication.kubernetes.io/node-name"] = [node.name];
    extra["authentication.kubernetes.io/node-uid"] = [node.uid];
  }
  if (pod !== undefined) {
    extra["authentication.kubernetes.io/pod-name"] = [pod.name];
    extra["authentication.kubernetes.io/pod-uid"] = [pod.uid];
  }
  const groups = withAuthenticated(serviceAccountGroups(namespace));
  return { username: claims.sub, uid: serviceaccount.uid, groups, extra };
}

/** Compares in constant time. Checking the length first is safe: the tokens of all clusters have the same length. */
function sameSecret(secret: string): (candidate: string) => boolean {
  const expected = Buffer.from(secret);
  return (candidate) => {
    const bytes = Buffer.from(candidate);
    return bytes.length === expected.length && timingSafeEqual(bytes, expected);
  };
}
