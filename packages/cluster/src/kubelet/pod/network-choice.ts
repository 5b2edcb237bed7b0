/** Decides whether a pod gets a network namespace of its own, or shares this machine's. */
import { closeSync, openSync, readSync } from "node:fs";
import { basename } from "node:path";
import type { Container, Pod } from "kubernetes-types/core/v1.js";
import { ContainerError } from "../errors.ts";
import { findProgram } from "../images/find-program.ts";
import { parseImage } from "../images/reference.ts";
import { commandLine, type ImageOptions, resolveImage, standInFor } from "../images/resolve.ts";
import { POD_NETWORK_MODES, type PodNetworkMode } from "../options.ts";

const ANNOTATION = "coracle.dev/pod-network";

/** `isRequired`: the user has asked for it, so the pod does not start without. */
export type NetworkChoice = { readonly isRequired: boolean } | { readonly whyShared: string };

/** Throws CreateContainerConfigError if the annotation is invalid. */
export function chooseNetwork(pod: Pod, setting: PodNetworkMode, images: ImageOptions): NetworkChoice {
  const annotated = pod.metadata?.annotations?.[ANNOTATION];
  const mode = annotated ?? setting;
  if (!POD_NETWORK_MODES.some((each) => each === mode))
    throw new ContainerError("CreateContainerConfigError", `${ANNOTATION} must be auto, own or shared, not ${mode}`);
  if (pod.spec?.hostNetwork) return { whyShared: "it has hostNetwork" };
  if (mode === "own") return { isRequired: true };
  if (mode === "shared") return { whyShared: `${annotated ? ANNOTATION : "the setting podNetwork"} is shared` };
  const kinds = (pod.spec?.containers ?? []).map((container) => kindOf(pod, container, images));
  if (kinds.includes("server") && !kinds.includes("node")) return { isRequired: false };
  return {
    whyShared: `its images get one only with the annotation ${ANNOTATION}: own, or the setting podNetwork: own`,
  };
}

/** The well-known images that run this machine's servers. The others run shells, tools and Node.js programs. */
const SERVER_IMAGES = new Set(["etcd", "python", "perl"]);
/** These are told their pod's address anyway. A mere cache is spared the relay; members that fail over need it. */
const STATEFUL_SERVER_IMAGES = new Set(["redis", "valkey"]);

function kindOf(pod: Pod, container: Container, images: ImageOptions): "node" | "server" | "other" {
  const { image = "" } = container;
  const { name = "", repository = "" } = parseImage(image) ?? {};
  const { extra, system } = images.table;
  if (extra?.[image] ?? extra?.[repository]) return runsNodeJs(container, images) ? "node" : "server";
  if (name === "node" || system(name) || standInFor(name, images)) return "node";
  const isStateful = pod.metadata?.ownerReferences?.some(({ kind }) => kind === "StatefulSet");
  return SERVER_IMAGES.has(name) || (isStateful && STATEFUL_SERVER_IMAGES.has(name)) ? "server" : "other";
}

/** The image's own command counts too, since a container may start it through a shell. */
function runsNodeJs(container: Container, images: ImageOptions): boolean {
  const { program, path } = resolveImage(container.image ?? "", images);
  return [commandLine(container, program), program.command].some(
    ([file = ""]) =>
      ["node", "nodejs", basename(process.execPath)].includes(basename(file)) ||
      /^#!.*\bnode(js)?\b/.test(headOf(findProgram(file, path) ?? file)),
  );
}

function headOf(file: string): string {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(file, "r");
    const head = Buffer.alloc(256);
    return head.toString("latin1", 0, readSync(descriptor, head));
  } catch {
    return "";
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}
