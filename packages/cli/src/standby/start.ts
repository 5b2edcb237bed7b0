/** The part of `up` that makes an installation a standby, or keeps it one. */
import { messageOf } from "@coracle/base";
import { writeErr } from "@coracle/base/terminal";
import { resources } from "@coracle/kube";
import { askAgent, findAgent } from "../backups/agent.ts";
import { type AgentPlan, applySettings } from "../backups/install.ts";
import { standbyUrlOf } from "../backups/settings.ts";
import type { SetupFlags } from "../backups/setup.ts";
import { asStandby, hasStandbyMembers } from "../backups/standby-objects.ts";
import { standbyReportOf } from "../backups/standby-status.ts";
import { getCurrent, itemName, namespaceOf, ofKind, type SystemDeployment } from "../deployment/deployment.ts";
import { CliError, usageError } from "../errors.ts";
import type { ClusterRef } from "../hints.ts";
import type { Manifest } from "../objects/manifests.ts";
import { ignoring } from "../objects/objects.ts";
import { withShards } from "../shards.ts";
import { isConfirmed } from "../terminal/confirm.ts";
import { timeoutOption } from "../terminal/options.ts";
import { adviseOnInterrupt, runStep } from "../terminal/progress.ts";
import { deleteOldStore, judgeOldStore, notedOldStore, type OldStore, partsOf, writeNote } from "./old-store.ts";
import { commandFor, placeOf } from "./refuse.ts";

type Call = ClusterRef & { readonly options: Readonly<Record<string, string | boolean | undefined>> };
type Settings = Readonly<Record<string, string>>;

/** What `up` finds. */
export interface Start {
  readonly found: SystemDeployment;
  /**
   * - `new`: a standby is to begin with empty members.
   * - `standby`: it is one, or its agent can't say that it is none.
   * - `other`: no standby, but perhaps a promoted one.
   */
  readonly kind: "new" | "standby" | "other";
  /** Whether its agent does not answer, so that it may have been promoted. */
  readonly isUnsure?: boolean;
  /** Its data must go first. */
  readonly old?: OldStore;
}

/** Rejects if the flags would take a store's data, or let a standby serve without any. */
export async function checkStart(
  call: ClusterRef,
  found: SystemDeployment,
  flags: SetupFlags | "off" | undefined,
): Promise<Start> {
  if (!found.system.hasStandby) return { found, kind: "other" };
  const refusal = (reason: string, advice: string) =>
    new CliError(`${placeOf(found)} ${reason}. Nothing was changed. ${advice}`);
  const isAsked = flags !== "off" && flags?.standbyOf !== undefined;
  const noted = await notedOldStore(found);
  if (noted && isAsked) return { found, kind: "new", old: noted };
  if (noted) throw refusal("was being deleted, to become a standby", "Run that command with --standby-of again.");
  const agent = await findAgent(found).catch(isAsked ? undefined : ignoring("forbidden"));
  const report = agent && (await standbyReportOf(agent));
  const deletion = `${commandFor(call, found, "down")} --delete-data`;
  if (flags === "off" && report)
    throw refusal("is set up as a standby, which needs its agent", `To remove the standby: ${deletion}`);
  if (!isAsked)
    return { found, kind: report || (!agent && flags !== "off" && (await runsAsStandby(found))) ? "standby" : "other" };
  const parts = await partsOf(found);
  if (parts.length === 0) return { found, kind: "new" };
  if (report) return { found, kind: "standby", isUnsure: report.state === "unknown" };
  const advice = `A standby begins empty: choose another --namespace, or give this store up with ${deletion}`;
  if (!agent) throw refusal(`exists already (${itemName(parts[0] as (typeof parts)[0])})`, advice);
  const status = await askAgent(agent).catch((error: unknown) => {
    const reason = `may have data, and its agent can't say whether it is closed: ${messageOf(error)}`;
    throw refusal(reason, `Bring it up first: ${commandFor(call, found, "up")}`);
  });
  const old = judgeOldStore(status, found.system.name);
  if (typeof old !== "string") return { found, kind: "new", old };
  throw refusal(old, status.succession?.successor ? `See: ${commandFor(call, found, "status")}` : advice);
}

/** For a user who may not read the agent's settings. */
async function runsAsStandby(found: SystemDeployment): Promise<boolean> {
  const [set] = ofKind(found, "StatefulSet");
  const running = set && (await getCurrent<Manifest>(found, set).catch(ignoring("not-found")));
  return running !== undefined && hasStandbyMembers(running);
}

export interface StandbyPlan {
  /** Deletes the old store, if there is one. Resolves with the objects that are to be applied. */
  membersOf(plain: SystemDeployment): Promise<SystemDeployment>;
  /** Must come before the members, so that no later `up` starts them as an ordinary store. */
  writeSettings(report: (name: string) => void): Promise<void>;
}

/** Asks before data is to be deleted, and changes nothing. Undefined if it neither is nor was a standby. */
export async function planStandby(
  call: Call,
  { found, kind, old, isUnsure }: Start,
  agent: AgentPlan | undefined,
): Promise<StandbyPlan | undefined> {
  const url = agent && standbyUrlOf(agent.settings);
  if (agent && !url && kind === "standby" && agent.former)
    throw usageError("A standby of a folder is backed up to the same folder. Nothing was changed.");
  if (!url && kind !== "standby") return undefined;
  if (isUnsure && agent?.former && url !== standbyUrlOf(agent.former.settings))
    throw new CliError(
      `${placeOf(found)} may have been promoted, and its agent does not answer. Nothing was changed. Bring it up first: ${commandFor(call, found, "up")}`,
    );
  const source = agent?.standby?.source;
  if (old && source?.store === old.store)
    throw new CliError(
      `${url} has no backup of this store's successor. Nothing was changed. Wait for its first one, or name the URL to which it backs up.`,
    );
  const shardSettings = await shardSettingsFor(call, { found, kind }, source?.shards);
  if (old) await confirmDeletion(call, found, old);
  return {
    async membersOf(plain) {
      const timeoutMs = timeoutOption(call.options.timeout, 300);
      if (old)
        await adviseOnInterrupt("The old store may be half deleted. Run the same command again.", () =>
          runStep(`Delete the data of ${placeOf(found)}`, (log) => deleteOldStore(found, old, { timeoutMs, log })),
        );
      const sharded = await withShards(plain, shardSettings);
      return { ...sharded, items: sharded.items.map((item) => ({ ...item, object: asStandby(item.object) })) };
    },
    async writeSettings(report) {
      if (kind !== "new" || !agent) return;
      await writeShardSettings(found, shardSettings);
      await applySettings(agent, report);
      if (old) await writeNote(found, null);
    },
  };
}

async function confirmDeletion({ options }: Call, found: SystemDeployment, old: OldStore): Promise<void> {
  writeErr(`${old.text}\n`);
  if (options.yes === true || (await isConfirmed(`Delete the volumes of ${placeOf(found)}, and begin as a standby?`)))
    return;
  throw usageError("Nothing was changed. To delete this store's volumes without a question, add --yes.");
}

/** A new standby takes the source's number of shards. One that runs has to be scaled. */
async function shardSettingsFor(
  call: ClusterRef,
  { found, kind }: Start,
  shards: readonly number[] | undefined,
): Promise<Settings> {
  const rule = found.system.shards;
  if (!rule || !shards) return {};
  const configMap = await found.kube
    .get(resources.configMaps, rule.configMap, { namespace: namespaceOf(found) })
    .catch(ignoring("not-found"));
  const { SHARDS: present = "1", MEMBERS_PER_SHARD = String(rule.defaultMembersPerShard) } = configMap?.data ?? {};
  const wanted = Math.max(0, ...shards) + 1;
  if (Number(present) === wanted) return {};
  if (kind === "new") return { SHARDS: String(wanted), MEMBERS_PER_SHARD };
  const command = `${commandFor(call, found, "scale")} --shards ${wanted}`;
  writeErr(
    `Warning: the source has ${wanted} shard${wanted > 1 ? "s" : ""}, and the standby ${present}. Run: ${command}\n`,
  );
  return {};
}

/** As another manager than that of the manifests, whose next apply would remove them. */
async function writeShardSettings(found: SystemDeployment, data: Settings): Promise<void> {
  const name = found.system.shards?.configMap;
  if (name === undefined || Object.keys(data).length === 0) return;
  const options = {
    namespace: namespaceOf(found),
    type: "apply",
    fieldManager: "coracle-standby",
    force: true,
  } as const;
  await found.kube.patch(
    resources.configMaps,
    name,
    { apiVersion: "v1", kind: "ConfigMap", metadata: { name }, data },
    options,
  );
}
