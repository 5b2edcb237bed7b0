/** Checks the `--backup-*` options of `up`, and merges them with the installed settings. Changes nothing. */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { isBackupError } from "@coracle/backup";
import {
  checkEncryption,
  checkSchedule,
  generateKeyFile,
  isDestinationUrl,
  locateArchive,
  mayBeArchivePart,
  objectionToRecipients,
  openBackups,
  openDestination,
  parseClosing,
  parseDestination,
  parseInterval,
  parseRecipients,
  parseRetention,
  proxyFor,
  proxyVariablesIn,
  tryWriting,
} from "@coracle/backup/archive";
import { defined } from "@coracle/base";
import { quoted } from "@coracle/base/quote";
import type { System } from "../deployment/systems.ts";
import { type CliError, usageError } from "../errors.ts";
import { backupSystemOf, readKeyFile } from "./archive.ts";
import { type Route, routeOf, withRoute } from "./route.ts";
import { type AgentSettings, HOST_NAME, keysIn, MOUNT_URL, urlOf } from "./settings.ts";

export interface SetupFlags {
  readonly backupTo?: string;
  readonly backupKey?: string;
  /** Public keys with commas between them, or `off`. */
  readonly backupRecipient?: string;
  readonly backupSchedule?: string;
  readonly backupInterval?: string;
  readonly backupClosing?: string;
  readonly backupRetention?: string;
  readonly backupClaim?: string;
  readonly backupTrial?: string;
  readonly backupCa?: string;
  readonly backupProxy?: string;
  readonly backupNoProxy?: string;
  readonly standbyOf?: string;
  readonly standbyKey?: string;
  readonly standbyStore?: string;
  readonly standbyInterval?: string;
}

export interface SetupFacts {
  readonly installed: AgentSettings | undefined;
  readonly hasSecret: boolean;
  /** Its content. */
  readonly secret?: Readonly<Record<string, string>>;
  readonly installation?: string | undefined;
  /** The private key that a standby has already. */
  readonly standbyKey?: string | undefined;
  /** The embedded cluster's folder. Undefined for another cluster. */
  readonly clusterDir: string | undefined;
  readonly env: NodeJS.ProcessEnv;
}

export interface Setup {
  readonly settings: AgentSettings;
  /** Replaces the Secret's content. */
  readonly credentials?: Readonly<Record<string, string>> | undefined;
  /** A private key that is still to be written. */
  readonly newKey?: { readonly file: string; readonly text: string } | undefined;
  readonly standby?: StandbySetup | undefined;
}

/** What `--standby-of` adds. */
export interface StandbySetup {
  /** The text of its private key, if that is to replace the one in its Secret. */
  readonly key?: string | undefined;
  /** Undefined if this machine can't read the archive. */
  readonly source?:
    | { readonly store: string; readonly shards: readonly number[]; readonly signer?: string | undefined }
    | undefined;
  readonly notes: readonly string[];
}

const PROBE_TIMEOUT_MS = 10_000;
const LOOPBACK_ENDPOINT = /(?<=[?&]endpoint=https?(?::\/\/|%3A%2F%2F))(?:127\.0\.0\.1|localhost)(?![\w.-])/i;

export const refusal = (reason: string): CliError => usageError(`${reason} Nothing was changed.`);

export async function checkSetup(system: System, flags: SetupFlags, facts: SetupFacts): Promise<Setup> {
  const { backupTo, backupKey, backupSchedule, backupInterval, backupRetention, backupClaim, backupTrial } = flags;
  if (backupTrial !== undefined && backupTrial !== "off") checkSchedule(backupTrial);
  if (backupSchedule !== undefined) checkSchedule(backupSchedule);
  if (backupInterval !== undefined) parseInterval(backupInterval);
  if (backupRetention !== undefined) parseRetention(backupRetention);
  if (backupClaim !== undefined && (backupTo === undefined || parseDestination(backupTo).kind !== "folder"))
    throw refusal("--backup-claim needs --backup-to file:///PATH, the path at which the PVC is to be mounted.");
  const route = await routeOf(flags, facts, backupTo !== undefined && parseDestination(backupTo).kind === "bucket");
  const destination = backupTo === undefined ? undefined : destinationOf(backupTo, backupClaim, facts);
  if (destination) await refuseArchivePart(system, destination.settings, route, facts);
  const base = destination?.settings ?? facts.installed;
  if (!base) throw refusal(`${system.name} has no destination for backups yet. Name one with --backup-to URL.`);
  const key = backupKey === undefined ? undefined : await keyIn(backupKey, facts.installed);
  const { recipients, added } = await recipientsOf(flags, key?.recipients, facts.installed);
  const objection = (key ?? flags.backupRecipient) && objectionToRecipients(recipients);
  if (objection) throw refusal(objection);
  if (flags.backupClosing !== undefined) {
    if (!system.hasStandby)
      throw refusal(`--backup-closing is for a system with a standby, and ${system.name} has none.`);
    parseClosing(flags.backupClosing, recipients);
  }
  const variables: Record<string, string> = {
    ...facts.installed?.variables,
    ...base.variables,
    ...defined({
      BACKUP_SCHEDULE: backupSchedule,
      BACKUP_INTERVAL: backupInterval,
      BACKUP_CLOSING: flags.backupClosing,
      BACKUP_RETENTION: backupRetention,
      BACKUP_TRIAL_SCHEDULE: backupTrial === "off" ? "" : backupTrial,
      BACKUP_RECIPIENTS: (key ?? flags.backupRecipient) && recipients.join("\n"),
    }),
  };
  for (const name of ["BACKUP_URL", "STANDBY_URL"])
    if (facts.clusterDir !== undefined && variables[name]) variables[name] = urlInPod(variables[name], route);
  const routed = withRoute(route, variables, destination?.credentials ?? facts.secret ?? {});
  const addedRecipients = added.length > 0 ? added : undefined;
  const settings = { ...base, variables: routed.variables, caBundle: route.caBundle, addedRecipients };
  checkEncryption(await backupSystemOf(system), parseDestination(urlOf(settings)), recipients);
  if (destination?.credentials) {
    const env = { AWS_REGION: variables.AWS_REGION, ...destination.credentials };
    const { AWS_ACCESS_KEY_ID: present } = facts.secret ?? {};
    // A standby needs only to read.
    const mustWrite =
      flags.standbyOf === undefined && present !== undefined && present !== destination.credentials.AWS_ACCESS_KEY_ID;
    await probeBucket(
      system,
      urlOf(settings),
      route,
      { ...facts, env: { ...proxyVariablesIn(facts.env), ...env } },
      mustWrite,
    );
  }
  const isSecretNew = destination?.credentials !== undefined || !isDeepStrictEqual(routed.secret, facts.secret ?? {});
  return { settings, credentials: isSecretNew ? routed.secret : undefined, newKey: key?.newKey };
}

/** `own` replaces the keys of an earlier `--backup-key`. */
async function recipientsOf(
  { backupRecipient: given }: SetupFlags,
  own: readonly string[] | undefined,
  installed: AgentSettings | undefined,
) {
  const inUse = keysIn(installed?.variables.BACKUP_RECIPIENTS);
  const earlier = inUse.filter((key) => installed?.addedRecipients?.includes(key));
  const main = own ?? inUse.filter((key) => !earlier.includes(key));
  if (given !== undefined && main.length === 0)
    throw refusal("--backup-recipient adds a key to encrypted backups, and these are not. Add --backup-key FILE.");
  if (given !== undefined && given !== "off" && !/^age1\w+(,age1\w+)*$/.test(given))
    throw refusal("--backup-recipient takes a public key, which begins with age1. `age-keygen -y FILE` prints it.");
  const more = given === undefined || given === "off" ? [] : await parseRecipients(given, "--backup-recipient");
  const named = given === "off" ? [] : [...new Set([...earlier, ...more])];
  // A key that is in the key file too counts as added, so that it outlives a rotation. But `off` must leave a key.
  const added = main.every((key) => named.includes(key)) ? named.filter((key) => !main.includes(key)) : named;
  return { recipients: [...new Set([...main, ...added])], added };
}

/** Pods of the embedded cluster have their own name for this machine, which a proxy does not know. */
export function urlInPod(url: string, { proxies }: Route): string {
  const direct = url.replace(LOOPBACK_ENDPOINT, HOST_NAME);
  const endpoint = URL.parse(URL.parse(direct)?.searchParams.get("endpoint") ?? "");
  return endpoint && proxyFor(proxies, endpoint) ? url.replace(HOST_NAME, "127.0.0.1") : direct;
}

/** This machine takes the agent's proxy only if the agent runs here. */
export function probeOptions({ proxies, caBundle }: Route, { env, clusterDir }: SetupFacts) {
  const here = Object.entries(proxies).map(([name, value]) => [name, value.replaceAll(HOST_NAME, "127.0.0.1")]);
  const ofAws = Object.entries(env).filter(([name]) => name.startsWith("AWS_"));
  return {
    env: clusterDir === undefined ? env : Object.fromEntries([...ofAws, ...here]),
    caBundle,
    timeoutMs: PROBE_TIMEOUT_MS,
  };
}

export function destinationOf(url: string, claim: string | undefined, facts: SetupFacts): Setup {
  const destination = parseDestination(url);
  // A single word is more likely a bucket's name or a mistyped `off`.
  if (!isDestinationUrl(url) && !/^[.~]|\//.test(url) && !existsSync(url))
    throw refusal(`There is no folder ${url}. Write ./${url} for a new one, or s3://${url} for a bucket.`);
  if (destination.kind === "folder") return { settings: folderSettings(destination, claim, facts) };
  if (destination.asOfMs !== undefined) throw refusal("A URL with as-of can only be read. Use it with --from.");
  const { env, clusterDir } = facts;
  // The agent must write where `restore --from URL` will look in this shell.
  const endpoint = destination.endpoint === undefined && (env.AWS_ENDPOINT_URL_S3 || env.AWS_ENDPOINT_URL);
  const complete = endpoint ? `${url}${url.includes("?") ? "&" : "?"}endpoint=${endpoint}` : url;
  if (clusterDir === undefined && LOOPBACK_ENDPOINT.test(complete))
    throw refusal(`Pods can't reach ${complete}, which is on this machine. Name an endpoint that they can reach.`);
  const variables = {
    BACKUP_URL: complete,
    ...defined({ AWS_REGION: env.AWS_REGION || env.AWS_DEFAULT_REGION || undefined }),
  };
  return { settings: { variables }, credentials: credentialsIn(facts) };
}

/** A second archive inside the first would hide the earlier backups from every restore. */
async function refuseArchivePart(
  system: System,
  settings: AgentSettings,
  route: Route,
  facts: SetupFacts,
): Promise<void> {
  const { installed } = facts;
  const url = urlOf(settings);
  const isInstalled = installed !== undefined && urlOf(installed) === url;
  if (isInstalled || settings.claim !== undefined || !mayBeArchivePart(url, system.name)) return;
  const part = await locateArchive(url, system.name, probeOptions(route, facts));
  const root = part?.url.replace(/\/installations\/[^/?]+\/?(?=\?|$)/, "");
  if (root !== undefined && root !== parseDestination(url).url)
    throw refusal(`${url} is a part of an archive. To go on with that archive, use --backup-to ${quoted(root)}.`);
}

function folderSettings(
  { url, path }: { readonly url: string; readonly path: string },
  namedClaim: string | undefined,
  { installed, clusterDir }: SetupFacts,
): AgentSettings {
  const claim = namedClaim ?? (installed?.variables.BACKUP_URL === url ? installed.claim : undefined);
  if (claim !== undefined) return { variables: { BACKUP_URL: url }, claim };
  if (clusterDir === undefined)
    throw refusal(`Pods can't reach this machine's folders. Use a bucket, or name a PVC with --backup-claim.`);
  if (`${path}/`.startsWith(`${clusterDir}/`))
    throw refusal(`${path} would be deleted with the cluster. Choose a folder outside ${clusterDir}.`);
  return { variables: { BACKUP_URL: MOUNT_URL }, folder: resolve(path) };
}

/** Undefined if the agent is to go on with its Secret, or to use workload identity. */
function credentialsIn({ env, hasSecret, clusterDir }: SetupFacts): Setup["credentials"] {
  const { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN } = env;
  if (AWS_SESSION_TOKEN)
    throw refusal(
      "AWS_SESSION_TOKEN is set: these credentials expire, and backups would stop then. Give the agent an access key of its own, or unset all three variables to use workload identity.",
    );
  if (AWS_ACCESS_KEY_ID && AWS_SECRET_ACCESS_KEY) return { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY };
  if (AWS_ACCESS_KEY_ID || AWS_SECRET_ACCESS_KEY || (clusterDir !== undefined && !hasSecret))
    throw refusal("Set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, with which the agent is to write the bucket.");
  return undefined;
}

async function keyIn(
  file: string,
  installed: AgentSettings | undefined,
): Promise<Pick<Setup, "newKey"> & { recipients: readonly string[] }> {
  const existing = await readKeyFile(file);
  const inUse = installed?.variables.BACKUP_RECIPIENTS?.match(/[^\s,]+/g);
  // A key that is made in passing, as in a pipeline's workspace, is lost, and all later backups with it.
  if (existing === undefined && inUse)
    throw refusal(
      `The backup key ${file} does not exist, and the backups are encrypted for ${inUse.join(" and ")}. To keep that key, leave out --backup-key. To change it, run age-keygen -o ${quoted(file)} first.`,
    );
  const text = existing ?? (await generateKeyFile());
  return { recipients: await parseRecipients(text, file), newKey: existing === undefined ? { file, text } : undefined };
}

/** Finds a wrong name or wrong credentials before they replace settings that work. */
async function probeBucket(
  system: System,
  url: string,
  route: Route,
  facts: SetupFacts,
  mustWrite: boolean,
): Promise<void> {
  try {
    using bucket = await openDestination(url, probeOptions(route, facts));
    await bucket.folders(`${system.name}/`);
    if (!mustWrite) return;
    using own = await openBackups(url, { system: system.name, name: facts.installation }, probeOptions(route, facts));
    await tryWriting(own, system.name);
  } catch (error) {
    if (!isBackupError(error)) throw error;
    if (error.code !== "unavailable" || !mayBeOnlyForPods(url, route, facts)) throw refusal(error.message);
  }
}

/** Whether pods may reach a bucket that this machine does not. */
export function mayBeOnlyForPods(url: string, route: Route, { clusterDir }: SetupFacts): boolean {
  const mayBeInCluster = url.includes("endpoint=") && !LOOPBACK_ENDPOINT.test(url);
  return mayBeInCluster || (clusterDir === undefined && route.proxies.HTTPS_PROXY !== undefined);
}
