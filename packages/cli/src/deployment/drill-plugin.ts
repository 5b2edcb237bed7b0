/**
 * Finds the plugin that tells `coracle drill` how to load and check a system: the system's own module, or one from the
 * settings of a user's folder.
 */
import { existsSync } from "node:fs";
import { isAbsolute, join } from "node:path";
import {
  type DrillPlugin,
  isDrillError,
  protocols,
  type ScenarioPlugin,
  type ServiceClient,
  type ServiceOptions,
  serviceDrill,
} from "@coracle/drill";
import { mainContainerName } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { Container } from "kubernetes-types/core/v1.js";
import { importFromSystem } from "../build-on-demand.ts";
import { usageError } from "../errors.ts";
import type { Manifest } from "../objects/manifests.ts";
import { knownObjects } from "../sources/source.ts";
import type { ModuleCalls } from "../supervision/module-calls.ts";
import { importUserModule } from "../supervision/supervised.ts";
import { isProtocol } from "./folder-settings.ts";
import type { System } from "./systems.ts";

export type Plugin = DrillPlugin | ScenarioPlugin<unknown>;

const settingsFile = ({ name }: System): string => join(name, "package.json");

/** Whether it was named as `KIND/NAME`, so that options take the place of settings. */
const hasNoFolder = ({ running, manifests }: System): boolean => running !== undefined && !isAbsolute(manifests);

/** The name of a protocol, or the file of a module. */
export const clientOf = (system: System): string | undefined =>
  system.drill ?? (system.running && protocolByPort(system));

/** `calls` watches a user's module. */
export async function drillPluginOf(system: System, calls?: ModuleCalls): Promise<Plugin> {
  const [{ name }, drill] = [system, clientOf(system)];
  if (drill === undefined && hasNoFolder(system))
    throw usageError(`Say how to read and write ${name}: --client redis, etcd, http, or the file of a module.`);
  if (drill === undefined)
    throw usageError(
      `${name} does not say how to drill it. Write into ${settingsFile(system)}: { "coracle": { "drill": "redis" } }\n` +
        'In place of "redis": "etcd", "http", or the file of a module that exports read and write. See docs/drills/your-service.md.',
    );
  if (isProtocol(drill)) {
    if (Object.hasOwn(protocols, drill)) return serviceOf(system, drill as keyof typeof protocols);
    throw usageError(
      `There is no protocol ${drill}. Use ${Object.keys(protocols).join(", ")}, or a module such as "drill.mjs".`,
    );
  }
  if (system.folder === undefined) return (await importFromSystem<{ drill: Plugin }>(system.name, drill)).drill;
  if (!existsSync(drill))
    throw usageError(`${drill} does not exist. --client, or coracle.drill in package.json, names it.`);
  const module = await importUserModule<ServiceClient & { readonly drill?: Plugin }>(drill);
  if (module.drill) return calls?.watchPlugin(module.drill) ?? module.drill;
  return serviceOf(system, calls?.watchClient(module) ?? module);
}

function protocolByPort({ objects = [] }: System): string | undefined {
  const declared = objects.flatMap(containersOf).flatMap(portsOf);
  return Object.entries(protocols).find(([, { port }]) => port !== undefined && declared.includes(port))?.[0];
}

/** What to check if a user's own service does not serve before the first fault. */
export function startupAdvice(system: System): string {
  if (hasNoFolder(system))
    return "If the service works, check --client, --port and the --leader options. For a password or a path, see docs/drills/charts.md.";
  const { drill = "" } = system;
  const protocolSetting = drill === "http" ? ', "path"' : drill === "redis" ? ', "password"' : "";
  const module = isProtocol(drill)
    ? "If it speaks another protocol, write a module: see docs/drills/your-service.md."
    : `Check ${drill} too.`;
  return `If the service works, check "leader", "port"${protocolSetting} in ${settingsFile(system)}. ${module}`;
}

async function serviceOf(system: System, client: ServiceOptions["client"]): Promise<DrillPlugin> {
  const usualPort = typeof client === "string" ? protocols[client].port : undefined;
  const { port, container } = await serverOf(system, usualPort);
  if (port === undefined)
    throw usageError(
      `The pods declare no port. Name the clients' port with --port, or in package.json: "port": NUMBER`,
    );
  try {
    return serviceDrill({ ...system.service, client, port, container });
  } catch (error) {
    if (!isDrillError(error, "bad-plan")) throw error;
    const options = error.message.includes("who leads") ? " Or add --leader-lease or --leader-label." : "";
    throw usageError(error.message + options);
  }
}

/** The members' container, and its port if one is known. */
export async function serverOf(system: System, usualPort?: number) {
  const wanted = system.service?.port;
  const workload = workloadOf(system, await knownObjects(system), wanted ?? usualPort);
  const containers = containersOf(workload);
  const declared = containers.flatMap(portsOf);
  const port =
    wanted ?? (usualPort !== undefined && declared.includes(usualPort) ? usualPort : (declared[0] ?? usualPort));
  const container = containers.find((each) => port !== undefined && portsOf(each).includes(port));
  return { port, container: container?.name ?? mainContainerName((workload as StatefulSet).spec?.template) };
}

const containersOf = (workload: Manifest): readonly Container[] =>
  (workload as StatefulSet).spec?.template?.spec?.containers ?? [];

const portsOf = ({ ports = [] }: Container): number[] => ports.map(({ containerPort }) => containerPort);

/** The StatefulSet or Deployment whose pods are the members. Throws CliError unless exactly one can be meant. */
export function workloadOf(system: System, objects: readonly Manifest[], port: number | undefined): Manifest {
  const all = objects.filter(({ kind }) => kind === "StatefulSet" || kind === "Deployment");
  if (all.length === 0) throw usageError(`${system.name} has no StatefulSet or Deployment to drill.`);
  const named = system.service?.workload;
  const serving = all.filter((each) => port !== undefined && containersOf(each).flatMap(portsOf).includes(port));
  const candidates = named === undefined ? [serving, all] : [all.filter(({ metadata }) => metadata.name === named)];
  const [found] = candidates.find(({ length }) => length === 1) ?? [];
  if (found) return found;
  const names = all.map(({ metadata }) => metadata.name).join(", ");
  throw usageError(
    `Say whose pods are the members, in ${settingsFile(system)}: "workload": NAME. There are: ${names}.`,
  );
}
