import assert from "node:assert/strict";
import { mkdir, writeFile } from "node:fs/promises";
import { pathToFileURL } from "node:url";
import { freePorts, until } from "@coracle/testing";
import { Etcd3 } from "etcd3";
import { readFiles } from "../pack.ts";
import { type Content, range, type Sample } from "../sample.ts";
import type { Env, Site } from "../site.ts";
import type { ArchivedSystem } from "./archive.ts";

const ROOT = { username: "root", password: "test password" };
const LEASE = { ID: "4242", TTL: 3_000_000_000 };
const SECRET = { MEMBERS_SECRET_FILE: "test-members-secret" };
const EVERY_KEY = { key: Buffer.of(0), range_end: Buffer.of(0) };
/** A member writes a snapshot after this much log. */
const SNAPSHOT_MIB = 32;

const hasUsers = (site: Site) => site.isSince("preview-2");

async function startWhitewater(site: Site, dir: string, auth?: typeof ROOT, env: Env = {}) {
  const [port, etcdPort] = (await freePorts(2)) as [number, number];
  const endpoint = `127.0.0.1:${port}`;
  const PEERS_FILE = `../peers-${port}.json`;
  await writeFile(site.path(PEERS_FILE), JSON.stringify({ peers: [endpoint] }));
  const server = site.start(
    ["whitewater", "server", "--data-dir", dir, "--port", port, "--etcd-port", etcdPort, "--advertise", endpoint],
    { HOST: "127.0.0.1", POD_NAME: "whitewater-0", INITIAL_CLUSTER_SIZE: 1, PEERS_FILE, BCRYPT_COST: 4, ...env },
  );
  const probe = env.START_FROM_BACKUP ? "live" : "ready";
  // gRPC would wait a second or more after each connection that fails.
  await server.ready(async () => assert((await fetch(`http://${endpoint}/healthz/${probe}`)).ok));
  const client = new Etcd3({ hosts: `127.0.0.1:${etcdPort}`, ...(auth && { auth }) });
  site.defer(() => client.close());
  const run = (...args: string[]) => site.run(["whitewater", "--endpoint", endpoint, ...args]);
  return { client, endpoint, run, stop: server.stop };
}

/** Writes so much that the member makes a snapshot, while the store itself stays small. */
async function causeSnapshot(site: Site, client: Etcd3): Promise<void> {
  for (const _ of range(SNAPSHOT_MIB + 1))
    await client
      .if("absent", "Value", "==", Buffer.alloc(1 << 20))
      .then(client.delete().key("absent"))
      .commit();
  const hasSnapshot = async () =>
    (await readFiles(site.path("store")).catch(() => [])).some(({ path }) => path.endsWith(".snapshot"));
  await until(hasSnapshot, "a snapshot");
}

async function fill(site: Site, client: Etcd3): Promise<void> {
  for (const number of range(12)) await client.put(`key/${number}`).value(`value ${number}`);
  await client.put("key/1").value("changed");
  await client.delete().key("key/12");
  await client.put("é 漢字").value("\0\r\n ü");
  await client.leaseClient.leaseGrant(LEASE);
  await client.put("leased").value("for 95 years").lease(LEASE.ID);
  if (!hasUsers(site)) return;
  await (await client.user(ROOT.username).create(ROOT.password)).addRole("root");
  const role = await client.role("reader").create();
  await role.grant({ permission: "Read", range: client.range({ prefix: "key/" }) });
}

async function change(client: Etcd3): Promise<void> {
  await client.delete().key("key/2");
  await client
    .if("key/3", "Version", "==", 1)
    .then(client.put("key/3").value("changed"), client.put("key/13").value("new"))
    .commit();
}

async function readKeys(client: Etcd3, revision = 0) {
  const { kvs } = await client.kv.range({ ...EVERY_KEY, revision });
  return kvs.map((entry) => ({ ...entry, key: String(entry.key), value: String(entry.value) }));
}

async function readUsers(client: Etcd3): Promise<Content> {
  const { perm } = await client.auth.roleGet({ role: "reader" });
  return {
    users: (await client.auth.userList()).users,
    rolesOfRoot: (await client.auth.userGet({ name: ROOT.username })).roles,
    reader: perm.map(({ permType, key, range_end }) => [permType, String(key), String(range_end)]),
  };
}

/**
 * A member with a snapshot and a log, which was killed while authentication was on, and a backup from before its last
 * writes.
 */
export const whitewater: Pick<Sample, "write" | "read"> = {
  async write(site) {
    const { client, run, stop } = await startWhitewater(site, "store");
    await fill(site, client);
    await run("snapshot", "save", "backup");
    await causeSnapshot(site, client);
    await change(client);
    if (hasUsers(site)) await client.auth.authEnable();
    await stop("SIGKILL");
  },

  async read(site) {
    const { client, endpoint } = await startWhitewater(site, "store", hasUsers(site) ? ROOT : undefined);
    const store = {
      keys: await readKeys(client),
      keysOfRevision13: await readKeys(client, 13),
      leaseSeconds: (await client.leaseClient.leaseTimeToLive({ ID: LEASE.ID })).grantedTTL,
      statusWithoutPassword: (await fetch(`http://${endpoint}/v1/kv/leased`)).status,
      ...(hasUsers(site) && (await readUsers(client))),
      nextRevision: (await client.put("next").value("write")).header.revision,
    };
    const empty = await startWhitewater(site, "empty");
    await empty.run("snapshot", "restore", "backup");
    const keys = await readKeys(empty.client);
    // The restore of preview 1 kept neither revisions nor leases.
    const backup = hasUsers(site)
      ? { keys, ...(await readUsers(empty.client)) }
      : keys.filter(({ key }) => key !== "leased").map(({ key, value }) => ({ key, value }));
    return { store, backup };
  },
};

/** A member that was killed after it had installed an archive: the keys are staged in its snapshot, and not in its log. */
export const installedWhitewater: Pick<Sample, "write" | "read"> = {
  async write(site) {
    await writeFile(site.path(SECRET.MEMBERS_SECRET_FILE), "a test secret of the members");
    await mkdir(site.path("../archive"));
    const env = { ...SECRET, BACKUP_URL: pathToFileURL(site.path("../archive")).href };
    const backups = (verb: string, endpoint: string) =>
      site.run(["whitewater", "backups", verb], { env: { ...env, WHITEWATER_ENDPOINTS: endpoint } });
    const lost = await startWhitewater(site, "../lost");
    await fill(site, lost.client);
    await backups("now", lost.endpoint);
    const { client, endpoint, stop } = await startWhitewater(site, "store", undefined, {
      ...SECRET,
      START_FROM_BACKUP: "true",
    });
    await backups("install", endpoint);
    await change(client);
    await stop("SIGKILL");
  },

  async read(site) {
    const { client } = await startWhitewater(site, "store", undefined, SECRET);
    return { keys: await readKeys(client), ...(await readUsers(client)) };
  },
};

export const archivedWhitewater: ArchivedSystem = {
  program: "whitewater",
  async start(site) {
    const { client, endpoint } = await startWhitewater(site, "../store");
    return {
      env: { WHITEWATER_ENDPOINTS: endpoint },
      fill: () => fill(site, client),
      change: () => change(client),
      put: (key) => client.put(key).value("yes").exec(),
      read: async () => ({ keys: await readKeys(client), ...(await readUsers(client)) }),
    };
  },
};
