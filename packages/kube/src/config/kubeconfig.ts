/** Reads kubeconfig files. */
import { dirname, resolve } from "node:path";
import { parseJson, readText } from "@coracle/base/text";
import { KubeError } from "../errors.ts";
import { fixedCredentials, tokenFileCredentials } from "./credentials.ts";
import type { Credentials, KubeConnection, TlsSettings } from "./types.ts";

type Fields = Readonly<Record<string, unknown>>;

/** A named entry of a kubeconfig, with the folder that its relative paths refer to. */
interface Entry {
  readonly fields: Fields;
  readonly dir: string;
}

interface MergedKubeconfig {
  currentContext: string | undefined;
  readonly clusters: Map<string, Entry>;
  readonly users: Map<string, Entry>;
  readonly contexts: Map<string, Entry>;
}

/**
 * The connection that kubeconfig files describe. As in kubectl, several files are merged, and the first entry with a
 * name wins. Missing files are skipped as long as one exists.
 */
export async function fromKubeconfig(paths: readonly string[], contextName?: string): Promise<KubeConnection> {
  const merged = await mergeFiles(paths);
  const name = contextName ?? merged.currentContext;
  if (!name) throw new KubeError("config", `${paths.join(", ")}: no current-context; name a context`);
  const context = pick(merged.contexts, "context", name);
  const cluster = pick(merged.clusters, "cluster", stringField(context.fields, "cluster") ?? "");
  const userName = stringField(context.fields, "user");
  const user = userName ? pick(merged.users, "user", userName) : { fields: {}, dir: cluster.dir };
  return connection(name, cluster, user, stringField(context.fields, "namespace") ?? "default");
}

async function connection(context: string, cluster: Entry, user: Entry, namespace: string): Promise<KubeConnection> {
  const server = stringField(cluster.fields, "server");
  if (!server) throw new KubeError("config", `context ${context}: its cluster names no server`);
  refuseUnsupported(context, cluster.fields, user.fields);
  return { server, namespace, tls: await tlsSettings(cluster, user), credentials: credentialsOf(user) };
}

/**
 * Refuses what this client does not support: programs that create credentials, which would need too much code for a
 * light client, and proxies, which would need another transport.
 */
function refuseUnsupported(context: string, cluster: Fields, user: Fields): void {
  const found = [
    user.exec && "an exec credential plugin",
    user["auth-provider"] && "an auth-provider",
    cluster["proxy-url"] && "a proxy-url",
  ].filter(Boolean);
  if (found.length === 0) return;
  throw new KubeError(
    "config",
    `context ${context} uses ${found.join(" and ")}, which this client doesn't support; use a context with a token or a client certificate, or \`kubectl proxy\``,
  );
}

async function tlsSettings(cluster: Entry, user: Entry): Promise<TlsSettings> {
  const [ca, cert, key] = await Promise.all([
    pem(cluster, "certificate-authority"),
    pem(user, "client-certificate"),
    pem(user, "client-key"),
  ]);
  const serverName = stringField(cluster.fields, "tls-server-name");
  return {
    ...(ca !== undefined && { ca }),
    ...(cert !== undefined && { cert }),
    ...(key !== undefined && { key }),
    ...(serverName !== undefined && { serverName }),
    insecureSkipVerify: cluster.fields["insecure-skip-tls-verify"] === true,
  };
}

/** Reads a PEM: `<field>-data` holds it in base64, `<field>` is a path. */
async function pem({ fields, dir }: Entry, field: string): Promise<string | undefined> {
  const data = stringField(fields, `${field}-data`);
  if (data) return Buffer.from(data, "base64").toString("utf8");
  const path = stringField(fields, field);
  return path === undefined ? undefined : read(resolve(dir, path));
}

function credentialsOf({ fields, dir }: Entry): Credentials {
  const tokenFile = stringField(fields, "tokenFile");
  if (tokenFile) return tokenFileCredentials(resolve(dir, tokenFile));
  const token = stringField(fields, "token");
  if (token) return fixedCredentials(`Bearer ${token}`);
  const username = stringField(fields, "username");
  if (!username) return fixedCredentials(undefined);
  const pair = `${username}:${stringField(fields, "password") ?? ""}`;
  return fixedCredentials(`Basic ${Buffer.from(pair).toString("base64")}`);
}

async function mergeFiles(paths: readonly string[]): Promise<MergedKubeconfig> {
  const merged: MergedKubeconfig = {
    currentContext: undefined,
    clusters: new Map(),
    users: new Map(),
    contexts: new Map(),
  };
  let found = 0;
  for (const path of paths) {
    const source = await read(path).catch((error: KubeError) => {
      if ((error.cause as NodeJS.ErrnoException)?.code === "ENOENT") return undefined;
      throw error;
    });
    if (source === undefined) continue;
    found++;
    mergeInto(merged, await parse(path, source), dirname(path));
  }
  if (found === 0) throw new KubeError("config", `no kubeconfig at ${paths.join(", ")}`);
  return merged;
}

function mergeInto(merged: MergedKubeconfig, document: Fields, dir: string): void {
  merged.currentContext ||= stringField(document, "current-context");
  const sections = [
    [merged.clusters, "clusters", "cluster"],
    [merged.users, "users", "user"],
    [merged.contexts, "contexts", "context"],
  ] as const;
  for (const [into, list, inner] of sections) {
    for (const item of Array.isArray(document[list]) ? document[list] : []) {
      const name = isFields(item) ? stringField(item, "name") : undefined;
      if (name !== undefined && !into.has(name)) into.set(name, { fields: fieldsOf(item[inner]), dir });
    }
  }
}

/** JSON is valid YAML, and needs no parser to be loaded. So give pods their kubeconfig as JSON. */
async function parse(path: string, source: string): Promise<Fields> {
  try {
    if (source.trimStart().startsWith("{")) return fieldsOf(parseJson(source));
    const { parse: parseYaml } = await import("yaml");
    return fieldsOf(parseYaml(source));
  } catch (cause) {
    throw new KubeError("config", `${path} is not a kubeconfig: ${(cause as Error).message}`, { cause });
  }
}

const read = (path: string): Promise<string> =>
  readText(path).catch((cause: unknown) => {
    throw new KubeError("config", `${path} can't be read`, { cause });
  });

function pick(entries: ReadonlyMap<string, Entry>, kind: string, name: string): Entry {
  const entry = entries.get(name);
  if (entry) return entry;
  const known = [...entries.keys()].join(", ") || "none";
  throw new KubeError("config", `the kubeconfig has no ${kind} "${name}"; it has: ${known}`);
}

const isFields = (value: unknown): value is Fields => typeof value === "object" && value !== null;
const fieldsOf = (value: unknown): Fields => (isFields(value) ? value : {});
const stringField = (fields: Fields, key: string): string | undefined =>
  typeof fields[key] === "string" ? fields[key] : undefined;
