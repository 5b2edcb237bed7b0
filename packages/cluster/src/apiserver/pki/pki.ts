/**
 * The cluster's secrets: its certificate authority, the API server's certificate, the key that signs service-account
 * tokens, and the administrator's token. The keys are EC P-256, which takes only milliseconds to generate. If there is
 * a folder, they are stored there (mode 0700, files 0600) and reused. If the server certificate expires or lacks a
 * requested address, the same CA issues a new one, so kubeconfigs remain valid.
 */
import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  X509Certificate,
} from "node:crypto";
import { mkdir, readFile } from "node:fs/promises";
import { isIP } from "node:net";
import { join } from "node:path";
import { replaceFile } from "@coracle/base/files";
import { issueAuthority, issueClientCertificate, issueClientPair, issueServingCertificate } from "./issue.ts";

export interface PkiOptions {
  /** The folder of the files. If undefined, everything is kept in memory. */
  readonly dir?: string | undefined;
  /** IPv4 addresses of the API server, in addition to 127.0.0.1. */
  readonly addresses?: readonly string[] | undefined;
  /** The cluster's DNS domain; default `cluster.local`. */
  readonly domain?: string | undefined;
}

export interface Pki {
  readonly caPem: string;
  readonly certificatePem: string;
  readonly keyPem: string;
  /** The key that signs service-account tokens (ES256). */
  readonly tokenKey: KeyObject;
  readonly tokenPublicKey: KeyObject;
  /** The administrator's bearer token. */
  readonly adminToken: string;
  /** With this certificate, the server proves to other API servers that it speaks for its users. */
  readonly frontProxy: FrontProxy;
  /** Issues a server certificate for other names and addresses. */
  issue(hosts: readonly string[]): KeyedCertificate;
  /** Issues a client certificate for a signing request. Returns PEM. */
  issueClient(request: ClientRequest, seconds: number): string;
}

export interface FrontProxy extends KeyedCertificate {
  /** The common name of the certificate. */
  readonly name: string;
  /** An authority of its own, so that no other client's certificate is mistaken for this one. */
  readonly caPem: string;
}

export interface ClientRequest {
  /** The subject's name in DER. */
  readonly subject: Buffer;
  readonly publicKey: KeyObject;
}

/** A certificate with its private key, both in PEM. */
export interface KeyedCertificate {
  readonly certificatePem: string;
  readonly keyPem: string;
}

const FRONT_PROXY_NAME = "front-proxy-client";
const RENEWAL_MARGIN_MS = 30 * 24 * 3600 * 1000;

/** The names under which clients inside and outside of the cluster reach the API server. */
const servingNames = (domain: string): string[] => [
  "localhost",
  "kubernetes",
  "kubernetes.default",
  "kubernetes.default.svc",
  `kubernetes.default.svc.${domain}`,
];

/** Loads the keys from `dir`. Generates missing ones, and writes them to `dir` before it resolves. */
export async function openPki(options: PkiOptions = {}): Promise<Pki> {
  const { dir, domain = "cluster.local" } = options;
  const hosts = ["127.0.0.1", ...(options.addresses ?? []), ...servingNames(domain)];
  if (dir !== undefined) await mkdir(dir, { recursive: true, mode: 0o700 });
  const authority = (await load(dir, "ca")) ?? (await save(dir, "ca", issueAuthority()));
  const serving = await servingCertificate(dir, authority, hosts);
  const tokenKey = createPrivateKey(await tokenKeyPem(dir));
  const adminToken = await loadOrCreateAdminToken(dir);
  const proxyAuthority = (await load(dir, "front-proxy-ca")) ?? (await save(dir, "front-proxy-ca", issueAuthority()));
  return {
    caPem: authority.certificatePem,
    ...serving,
    tokenKey,
    tokenPublicKey: createPublicKey(tokenKey),
    adminToken,
    frontProxy: {
      name: FRONT_PROXY_NAME,
      caPem: proxyAuthority.certificatePem,
      ...issueClientPair(proxyAuthority, FRONT_PROXY_NAME),
    },
    issue: (hosts) => issueServingCertificate(authority, hosts, hosts[0]),
    issueClient: (request, seconds) => issueClientCertificate(authority, request, seconds),
  };
}

async function servingCertificate(dir: string | undefined, authority: KeyedCertificate, hosts: readonly string[]) {
  const stored = await load(dir, "apiserver");
  if (stored !== undefined && isUsableFor(stored, authority, hosts)) return stored;
  return save(dir, "apiserver", issueServingCertificate(authority, hosts));
}

function isUsableFor(stored: KeyedCertificate, authority: KeyedCertificate, hosts: readonly string[]): boolean {
  const certificate = new X509Certificate(stored.certificatePem);
  const covered = hosts.every((host) => (isIP(host) ? certificate.checkIP(host) : certificate.checkHost(host)));
  const fresh = Date.parse(certificate.validTo) - Date.now() > RENEWAL_MARGIN_MS;
  return covered && fresh && certificate.verify(new X509Certificate(authority.certificatePem).publicKey);
}

async function tokenKeyPem(dir: string | undefined): Promise<string> {
  const stored = await readOptional(dir, "sa.key");
  if (stored !== undefined) return stored;
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const pem = privateKey.export({ type: "pkcs8", format: "pem" }).toString();
  await writePrivate(dir, "sa.key", pem);
  return pem;
}

async function loadOrCreateAdminToken(dir: string | undefined): Promise<string> {
  const stored = (await readOptional(dir, "admin.token"))?.trim();
  if (stored) return stored;
  const token = randomBytes(32).toString("base64url");
  await writePrivate(dir, "admin.token", `${token}\n`);
  return token;
}

async function load(dir: string | undefined, name: string): Promise<KeyedCertificate | undefined> {
  const [certificatePem, keyPem] = await Promise.all([
    readOptional(dir, `${name}.crt`),
    readOptional(dir, `${name}.key`),
  ]);
  return certificatePem === undefined || keyPem === undefined ? undefined : { certificatePem, keyPem };
}

async function save(dir: string | undefined, name: string, pair: KeyedCertificate): Promise<KeyedCertificate> {
  await writePrivate(dir, `${name}.key`, pair.keyPem);
  await writePrivate(dir, `${name}.crt`, pair.certificatePem);
  return pair;
}

/** The text of the file. Undefined if there is no folder or no such file. */
async function readOptional(dir: string | undefined, name: string): Promise<string | undefined> {
  if (dir === undefined) return undefined;
  try {
    return await readFile(join(dir, name), "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}

/** Writes a file that only its owner can read. The file is written completely or not at all. */
async function writePrivate(dir: string | undefined, name: string, text: string): Promise<void> {
  if (dir !== undefined) await replaceFile(join(dir, name), text, { draft: join(dir, `.${name}.${process.pid}`) });
}
