/**
 * Finds the reasons why a fault would do nothing, or less than it says. A test that passes under such a fault proves
 * nothing, so it is refused unless it has `force`. Each check returns sentences for the user.
 */
import type { Pod } from "kubernetes-types/core/v1.js";
import { virtualResources } from "../apiserver/resources/virtual.ts";
import type { IneffectiveFaults } from "../machinery/fault-spec/api.ts";
import { apiVerbs } from "../machinery/fault-spec/common-parameters.ts";
import { type FaultSpec, faultKinds } from "../machinery/fault-spec/table.ts";
import type { Stored } from "../machinery/types.ts";
import { accountNameOf, type ClientTarget } from "./effects/api.ts";
import { findFaultRow } from "./kinds.ts";
import {
  namespaceOf,
  noRunningPodMessage,
  type PodTarget,
  podFilter,
  podsOf,
  qualifiedNameOf,
  refOf,
  targetsPods,
} from "./targets.ts";
import type { FaultEnvironment } from "./types.ts";

/** The settings of any kind that the checks look at. */
interface FaultSettings extends ClientTarget {
  readonly kind: string;
  readonly from?: readonly string[] | undefined;
  readonly fromSelector?: string | undefined;
  readonly volume?: string | undefined;
  readonly container?: string | undefined;
  readonly offsetMs?: number | undefined;
  readonly rate?: number | undefined;
}

type CheckEnvironment = Pick<FaultEnvironment, "registry"> & {
  readonly processes: Pick<FaultEnvironment["processes"], "programsOf" | "whyNetworkIsShared">;
};
type Check = (settings: FaultSettings, environment: CheckEnvironment) => readonly string[];

const MAX_REASONS = 3;

/** The message of the first check that fails. Undefined if all pass. */
export function whyIneffective(spec: FaultSpec, environment: CheckEnvironment): string | undefined {
  for (const check of [
    checkSettingsHaveEffect,
    checkPodsExist,
    checkVolumeAndContainerExist,
    checkProgramsAreNodeJs,
    checkClientsExist,
  ]) {
    const found = check(spec, environment);
    if (found.length > 0) return found.slice(0, MAX_REASONS).join(" ");
  }
  return undefined;
}

const checkSettingsHaveEffect: Check = ({ kind, offsetMs = 0, rate = 1, probability, verbs = ["watch"] }) => [
  ...(kind === "clock-skew" && offsetMs === 0 && rate === 1 ? ["The clock would be right. Set offsetMs or rate."] : []),
  ...(probability === 0 ? ["With probability=0, no call is affected."] : []),
  ...(kind === "api-drop-watches" && !verbs.includes("watch") ? ["Without the verb watch, no watch is closed."] : []),
];

/** The pods that the fault is aimed at, and those on the other side of a network fault. */
const targetAndPeersOf = (settings: FaultSettings): PodTarget[] =>
  [settings, { namespace: settings.namespace, pods: settings.from, selector: settings.fromSelector }].filter(
    targetsPods,
  );

const checkPodsExist: Check = (settings, { registry, processes }) => {
  const sides = targetAndPeersOf(settings);
  const reasons = sides.flatMap((side) => {
    const pods = podsOf(registry, side);
    const missing = (side.pods ?? []).filter((name) => !pods.some(({ metadata }) => metadata.name === name));
    const isRunning = pods.some((pod) => processes.programsOf(refOf(pod)) !== "not-running");
    if (!isRunning) return [noRunningPodMessage(side, registry, side === settings ? undefined : "the pods of from")];
    return missing.map((name) => `There is no pod ${name} in the namespace ${namespaceOf(side)}.`);
  });
  const [targetPods, peerPods] = sides.map((side) => podsOf(registry, side));
  const isOnlyItsOwnPeer = targetPods?.length === 1 && peerPods?.every(podFilter(settings)) === true;
  return reasons.length === 0 && isOnlyItsOwnPeer
    ? ["A pod always reaches itself. Name other pods in from."]
    : reasons.slice(0, 1);
};

const containersOf = ({ spec }: Pod) => [...(spec?.initContainers ?? []), ...(spec?.containers ?? [])];

const volumesOf = (pod: Pod): string[] =>
  containersOf(pod).flatMap(({ volumeMounts = [] }) => volumeMounts.map(({ name }) => name));

const checkVolumeAndContainerExist: Check = (settings, { registry }) =>
  podsOf(registry, settings).flatMap((pod) => [
    ...whyMissing(pod, "volume", settings.volume, volumesOf(pod)),
    ...whyMissing(
      pod,
      "container",
      settings.container,
      containersOf(pod).map(({ name }) => name),
    ),
  ]);

function whyMissing(pod: Stored<Pod>, noun: string, name: string | undefined, names: readonly string[]): string[] {
  if (name === undefined || names.includes(name)) return [];
  return [`${qualifiedNameOf(pod)} has no ${noun} ${name}; it has ${[...new Set(names)].join(", ") || "none"}.`];
}

/** What the pod runs instead of Node.js, in words. Undefined if nothing, or if that is not known. */
function otherProgramsOf(pod: Stored<Pod>, processes: CheckEnvironment["processes"]): string | undefined {
  const programs = processes.programsOf(refOf(pod));
  if (typeof programs === "string") return undefined;
  if (programs.length === 0) return "none";
  return [...new Set(programs.filter(({ isNodeJs }) => !isNodeJs).map(({ name }) => name))].join(" and ") || undefined;
}

/** Leaves out the pods that every kind affects. */
export function ineffectiveFaults({ registry, processes }: CheckEnvironment): IneffectiveFaults {
  const inSharedNetwork = faultKinds.filter((kind) => findFaultRow(kind)?.needsNodeJs);
  const inOwnNetwork = inSharedNetwork.filter((kind) => !findFaultRow(kind)?.worksInOwnNetwork);
  return Object.fromEntries(
    registry
      .list("pods")
      .filter((pod) => otherProgramsOf(pod, processes) !== undefined)
      .map((pod) => [qualifiedNameOf(pod), processes.whyNetworkIsShared(refOf(pod)) ? inSharedNetwork : inOwnNetwork]),
  );
}

/** Checks both sides of a network fault: in the shared network, only Node.js connects from its pod's address. */
const checkProgramsAreNodeJs: Check = (settings, { registry, processes }) => {
  const { needsNodeJs, worksInOwnNetwork } = findFaultRow(settings.kind) ?? {};
  if (!needsNodeJs) return [];
  const pods = new Set(targetAndPeersOf(settings).flatMap((side) => podsOf(registry, side)));
  const [first, ...others] = [...pods].flatMap((pod) => {
    const whyShared = processes.whyNetworkIsShared(refOf(pod));
    if (worksInOwnNetwork && whyShared === undefined) return [];
    const programs = otherProgramsOf(pod, processes);
    return programs === undefined ? [] : [{ runs: `${qualifiedNameOf(pod)} runs ${programs}`, whyShared }];
  });
  if (first === undefined) return [];
  const more = others.length > 0 ? ` (and ${others.length} more of the pods run others)` : "";
  return [
    `${settings.kind} only affects Node.js programs that keep the pod's NODE_OPTIONS, but ${first.runs}${more}.`,
    ...(worksInOwnNetwork ? [`It would work if the pod had a network of its own, but ${first.whyShared}.`] : []),
    "kill, pause, node-stop, bit-flip, lost-tail, old-volume and the faults of the API affect every program.",
  ];
};

const checkClientsExist: Check = (settings, { registry }) => {
  const { verbs = [], resources = [] } = settings;
  const plurals = new Set([...registry.descriptors(), ...virtualResources].map(({ plural }) => plural));
  const account = accountNameOf(settings);
  return [
    ...(account && !registry.get("serviceaccounts", account.namespace, account.name)
      ? [`There is no service account ${account.name} in the namespace ${account.namespace}.`]
      : []),
    ...verbs
      .filter((verb) => !apiVerbs.includes(verb))
      .map((verb) => `There is no verb ${verb}; there are ${apiVerbs.join(", ")}.`),
    ...resources
      .filter((plural) => !plurals.has(plural))
      .map((plural) => `There is no resource ${plural}. See the plurals in: kubectl api-resources`),
    ...(resources.includes("faults") ? ["Calls for faults are never affected."] : []),
  ];
};
