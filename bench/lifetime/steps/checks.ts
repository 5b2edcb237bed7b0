/** After each step: the members are compared with each other, and the store and its archive with the ledger. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type AgentStatus, fetchBackup, openDestination, parseIdentities } from "@coracle/backup/archive";
import { formatTime, messageOf } from "@coracle/base";
import type { Verification } from "@coracle/base/integrity";
import { loadCatalogues } from "../../../packages/backup/dist/catalogue/load.js";
import { PromotionRecords } from "../../../packages/backup/dist/succession/records.js";
import { closingClaimOf, whoServes } from "../../../packages/backup/dist/succession/who-serves.js";
import { tempDir, withCleanup } from "../../harness/cleanup.ts";
import { requestJson } from "../http.ts";
import { type Attempt, operate } from "./commands.ts";
import { type Content, describeMismatches, differences } from "./ledger.ts";
import { Fault, KEY_FILE, type Life } from "./life.ts";
import { serves } from "./moves.ts";
import type { Member } from "./site.ts";

/** Resolves with the number of keys. */
export async function check(life: Life): Promise<number> {
  const { size, timeMs } = await life.writer.betweenWrites(() => checkStore(life));
  if (life.other && !life.isRehearsing && (await serves({ ...life, site: life.other })))
    life.report("twice", `The one in namespace ${life.other.cluster.namespace} should not.`);
  const archiveProblem = life.isAgentAway ? undefined : checkArchive(life, timeMs).catch(messageOf);
  const [problem] = await Promise.all([archiveProblem, verify(life)]);
  life.site.cluster.signal.throwIfAborted();
  if (problem) life.report("archive", problem);
  return size;
}

/** Whether the archive has a claim that will close the store, unless its agent has a reason to ignore that. */
export async function isClaimed({ site, other, archived, archiveUrl }: Life): Promise<boolean> {
  const store = archived.at(-1)?.store;
  if (!other || store === undefined) return false;
  using destination = await openDestination(archiveUrl);
  const catalogues = await loadCatalogues({ destination }, site.system);
  const promotions = await new PromotionRecords({ destination }, site.system).load();
  return closingClaimOf(whoServes({ catalogues, promotions, nowMs: Date.now() }, store)) !== undefined;
}

/** A member that repairs itself would hide that its data had gone wrong. */
function verify(life: Life): Promise<Attempt> {
  const onAttempt = ({ stdout, output }: Attempt): void => {
    const { verdict, members = [] } = JSON.parse(stdout || "{}") as Partial<Verification>;
    const found = Math.max(Number(verdict === "damaged"), ...members.map(({ repairs = 0 }) => repairs));
    const { count } = life.damages;
    if (found > count) life.report("differ", `${count} steps have damaged a disk, but:\n${output}`);
  };
  return operate(life, ["verify", life.site.system], { onAttempt });
}

async function checkStore(life: Life) {
  const { ledger } = life;
  const content = await untilAgreed(life);
  const timeMs = Date.now();
  const mismatches = ledger.compare(content, ledger.at(timeMs));
  if (mismatches.length > 0)
    life.report("lost", `${describeMismatches(mismatches)}. The store has ${content.size} keys.`);
  ledger.addCheck(timeMs, content);
  return { size: content.size, timeMs };
}

/**
 * A replica may lag, and a write that got no answer may take effect between two reads. But a difference that stays is a
 * fault at once: the members' own comparison would repair it within a minute, after clients have read it.
 */
async function untilAgreed(life: Life): Promise<Content> {
  const firstSeenAtMs = new Map<string, number>();
  const read = async (): Promise<Content | string | false> => {
    const found = await readAgreed(life);
    if (typeof found !== "string") return found;
    return Date.now() - firstSeenAtMs.getOrInsert(found, Date.now()) > life.store.maxLagMs && found;
  };
  const found = await life.site.waitFor("the members to agree", read).catch(messageOf);
  if (typeof found === "string") throw new Fault("differ", found);
  return found;
}

/** What clients read. Resolves with a sentence unless each member's own copy is just that, and no key is in two shards. */
async function readAgreed({ site: { members }, store }: Life): Promise<Content | string> {
  const whole = new Map<string, string>();
  for (const shard of new Set(members.map((member) => member.shard))) {
    const own = members.filter((member) => member.shard === shard);
    const server = own.find(store.servesClients) as Member;
    const content = await store.read(server);
    for (const member of own) {
      const wrong = differences(await store.readCopy(member), content);
      if (wrong.length > 0) return `On ${member.name}, unlike ${server.name}, ${describeMismatches(wrong)}.`;
    }
    for (const [key, value] of content) {
      if (whole.has(key)) return `Two shards serve ${key}.`;
      whole.set(key, value);
    }
  }
  return whole;
}

/** Rebuilds the archive's newest moment, as every restore does, once that is after `checkedMs`. Rejects if it is wrong. */
async function checkArchive({ site, store, ledger, archived, archiveUrl }: Life, checkedMs: number): Promise<void> {
  const { home, signal } = site.cluster;
  const id = await site.waitFor("the agent to catch up", async () => {
    const agent = site.agents.find(({ isReady }) => isReady);
    const status = await requestJson<AgentStatus>(`http://${agent?.address}:8080/backups`);
    if (status.store && (status.restorableAtMs ?? 0) > checkedMs) return status.store;
    throw new RangeError(`It is ${status.state}. ${status.lastError?.message ?? ""}`);
  });
  const identities = parseIdentities(readFileSync(join(home, KEY_FILE), "utf8"), KEY_FILE);
  using destination = await openDestination(archiveUrl);
  const { timeMs, content } = await withCleanup(async () => {
    const [folder, scratch] = [tempDir(), tempDir()];
    const options = { destination, identities, store: id, folder, scratch, signal };
    return { ...(await fetchBackup(store.backupSystem, options)), content: await store.readBackup(folder) };
  });
  const moment = `The newest moment of store ${id}, ${formatTime(timeMs)},`;
  if (timeMs <= checkedMs) throw new RangeError(`${moment} is older than its agent says.`);
  const mismatches = ledger.compare(content, ledger.at(timeMs));
  if (mismatches.length > 0) throw new RangeError(`${moment} differs: ${describeMismatches(mismatches)}.`);
  archived.push({ store: id, timeMs });
}
