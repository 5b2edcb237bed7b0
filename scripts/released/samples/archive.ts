/** An encrypted archive with a base backup and a log, as the backup agent writes it. */
import assert from "node:assert/strict";
import { mkdir, writeFile } from "node:fs/promises";
import { pathToFileURL } from "node:url";
import { freePort, until } from "@coracle/testing";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { readFiles } from "../pack.ts";
import type { Content, Sample } from "../sample.ts";
import type { Env, Site } from "../site.ts";

export interface ArchivedSystem {
  readonly program: "kvstore" | "whitewater";
  start(site: Site): Promise<ArchivedStore>;
}

interface ArchivedStore {
  /** Leads the agent and the `backups` commands to this store. */
  readonly env: Env;
  /** Writes what goes into the base backup. */
  fill(): Promise<void>;
  /** Makes changes of several kinds, which only the log will have. */
  change(): Promise<void>;
  put(key: string): Promise<unknown>;
  read(): Promise<Content>;
}

const KEY_FILE = "test-backup.key";
const LATE_KEY = "after the moment";

const urlOf = (site: Site) => pathToFileURL(site.path("archive")).href;

export const archiveOf = (system: ArchivedSystem): Pick<Sample, "write" | "read"> => ({
  async write(site) {
    const identity = await generateIdentity();
    await writeFile(site.path(KEY_FILE), `${identity}\n`, { mode: 0o600 });
    const store = await system.start(site);
    await store.fill();
    await mkdir(site.path("archive"));
    const agent = site.start([system.program, "backups", "agent"], {
      ...store.env,
      BACKUP_URL: urlOf(site),
      BACKUP_RECIPIENTS: await identityToRecipient(identity),
      HEALTH_PORT: await freePort(),
      POD_NAME: "backup-agent",
    });
    const hasBase = async () => (await readFiles(site.path("archive"))).some(({ path }) => path.endsWith(".base"));
    await agent.ready(async () => assert(await hasBase()));
    await store.change();
    // A store's time may be a little off the machine's, so the moment keeps its distance from both writes.
    const momentMs = Date.now() + 500;
    await until(() => Date.now() > momentMs + 500);
    await store.put(LATE_KEY);
    await agent.stop();
    await site.writeNotes({ moment: new Date(momentMs).toISOString() });
  },

  async read(site) {
    const { moment } = await site.readNotes<{ moment: string }>();
    const store = await system.start(site);
    const backups = (...args: string[]) =>
      site.run([system.program, "backups", ...args, "--from", urlOf(site), "--backup-key", KEY_FILE], store);
    await backups("verify");
    await backups("restore", "--yes", "--no-backup", "--to-time", moment);
    const atMoment = await store.read();
    await backups("restore", "--yes", "--no-backup");
    const newest = await store.read();
    assert.deepEqual(
      [atMoment, newest].map((content) => JSON.stringify(content).includes(LATE_KEY)),
      [false, true],
    );
    await store.put("next");
    return { atMoment, newest };
  },
});
