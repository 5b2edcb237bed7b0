/** Makes a failure's folder whole again, with what this machine has kept of it, or what the user gives. */
import { randomBytes } from "node:crypto";
import { readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { oneLine } from "@coracle/base/quote";
import { writeErr } from "@coracle/base/terminal";
import type { ClusterOptions } from "@coracle/cluster";
import { readClusterConfig } from "../cluster/cluster-config.ts";
import { folderSettings } from "../deployment/folder-settings.ts";
import type { System } from "../deployment/systems.ts";
import { usageError } from "../errors.ts";
import type { Home } from "../home.ts";
import { type Manifest, readManifests } from "../objects/manifests.ts";
import { Filling } from "./filling.ts";
import { CONFIG, type FailureFolder, type FailureRecord, MANIFESTS } from "./folder.ts";
import { whyShared } from "./manifests.ts";
import { isPrivateId, readValues } from "./private-files.ts";

const MAX_LISTED = 20;

export interface SuppliedService {
  readonly system: System;
  readonly objects: readonly Manifest[];
  /** The settings of its cluster. */
  readonly config: ClusterOptions;
}

const newSecret = (): string => randomBytes(16).toString("hex");

/** Rejects with CliError if a value is missing, or if a run could reach the data of the user's own service. */
export async function supplyService(
  home: Home,
  { dir, record }: FailureFolder,
  system: System,
  { manifests, values }: { readonly manifests?: string | undefined; readonly values?: string | undefined },
): Promise<SuppliedService> {
  const filling = new Filling(await readValues(home, record.privateId, values), newSecret);
  const objects = (await readManifests(manifests ?? join(dir, MANIFESTS))).map((each) => filling.manifest(each));
  const given = manifests === undefined ? {} : ((await folderSettings(manifests)).service ?? {});
  const settings = {
    ...system.service,
    ...Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined)),
  };
  const service = system.service && filling.fill(settings);
  const lacksService = filling.missing.size > 0;
  // The user's own mappings come first: they know where this machine has its programs.
  const [own, sent] = await Promise.all([home.configFile, join(dir, CONFIG)].map(readClusterConfig));
  const config = filling.fill({ ...harmlessSettings(sent), ...own, images: { ...sent?.images, ...own?.images } });
  const unmapped = Object.entries(config.images ?? {}).filter(([, program]) => hasPlaceholder(program));
  const steps = [
    ...(lacksService ? [serviceStep(manifests !== undefined, hasPlaceholder(objects))] : []),
    ...unmapped.map(([image]) => `map the image ${oneLine(image)} in ${home.configFile}`),
  ].join(" and ");
  const advice = `${steps.charAt(0).toUpperCase()}${steps.slice(1)}, or give the values with --values FILE.`;
  requireValues(filling, record, `Nothing was run. ${advice}`);
  const reason = whyShared(objects);
  if (reason === undefined) return { system: { ...system, ...(service && { service }) }, objects, config };
  throw usageError(
    `Nothing was run: ${reason}, so the runs would share it with each other and with your service. Give manifests without that: --manifests PATH`,
  );
}

const hasPlaceholder = (value: unknown): boolean => /<left-out-\d+>/.test(JSON.stringify(value));

const serviceStep = (hasManifests: boolean, lacksObjects: boolean): string =>
  hasManifests && !lacksObjects
    ? "put the settings into a package.json in the folder of the manifests"
    : "give the service's own manifests with --manifests PATH";

/** The settings that may change what a drill finds. A folder has no say in how pods are isolated. */
export function harmlessSettings(config: ClusterOptions = {}): ClusterOptions {
  const names = ["nodes", "restartBackoffMs", "nodeGracePeriodMs", "evictionTolerationMs", "dnsCacheSeconds"];
  return Object.fromEntries(
    Object.entries(config).filter(([name, value]) => names.includes(name) && typeof value === "number"),
  );
}

/** For a command that is given the folder's `manifests/`. If they are to be applied, rejects unless it has all values. */
export async function supplyManifests(home: Home, system: System, isApplied: boolean): Promise<System> {
  const dir = dirname(system.manifests);
  const record: Partial<FailureRecord> | undefined = await readFile(join(dir, "failure.json"), "utf8")
    .then(JSON.parse)
    .catch(() => undefined);
  if (!record || !isPrivateId(record.privateId)) return system;
  const filling = new Filling(await readValues(home, record.privateId), newSecret);
  const objects = (await readManifests(system.manifests)).map((each) => filling.manifest(each));
  const service = system.service && filling.fill(system.service);
  if (isApplied) {
    requireValues(
      filling,
      record,
      "Nothing was applied. Write the values in their places, or see coracle failure run --help.",
    );
    const [own, sent] = await Promise.all([home.configFile, join(dir, CONFIG)].map(readClusterConfig));
    const unmapped = Object.keys(sent?.images ?? {}).filter((image) => !own?.images?.[image]);
    if (unmapped.length > 0)
      writeErr(
        `${home.configFile} has no program for ${oneLine(unmapped.join(", "))}. Copy it from ${join(dir, CONFIG)}, or use coracle failure run.\n`,
      );
  }
  return { ...system, objects, ...(service && { service }) };
}

function requireValues({ missing }: Filling, { leftOut }: Partial<FailureRecord>, advice: string): void {
  if (missing.size === 0) return;
  const lines = [...missing].map((placeholder) => {
    const place = Array.isArray(leftOut) ? leftOut.find((each) => each?.placeholder === placeholder)?.place : undefined;
    return `  ${placeholder}  ${oneLine(String(place ?? ""))}`;
  });
  const more = lines.length > MAX_LISTED ? [`  and ${lines.length - MAX_LISTED} more, which its README.md lists`] : [];
  const title = "The failure's folder leaves out these values, and this $CORACLE_HOME does not have them:";
  throw usageError([title, ...lines.slice(0, MAX_LISTED), ...more, advice].join("\n"));
}
