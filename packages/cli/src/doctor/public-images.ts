/**
 * The manifests name the systems' images without a registry, as they are called where they were built. A node that
 * lacks such an image pulls it from Docker Hub, where these names are not the user's. Whoever owns them there would get
 * the pods' secrets and volumes.
 */
import type { PodSpec } from "kubernetes-types/core/v1.js";
import type { Item } from "../deployment.ts";
import type { Finding, NodeFacts } from "./types.ts";

/** The repositories of our manifests, with those that mojave's had before. */
const SHIPPED = /^(coracle\/[^/]+|(starkgiwook|1sixtech)\/mojave-[^/]+|(whitewater|blockchain-node)([:@].*)?)$/;

/** Warns of each such image that a node lacks which takes pods. `nodes` is undefined if the user may not read them. */
export function publicImages(items: readonly Item[], nodes: readonly NodeFacts[] | undefined): Finding[] {
  const containers = items
    .flatMap(({ object }) => podOf(object as Workload) ?? [])
    .flatMap((pod) => [...(pod.initContainers ?? []), ...pod.containers]);
  const pulled = containers.filter(({ imagePullPolicy }) => imagePullPolicy !== "Never");
  const images = new Set(pulled.map(({ image = "" }) => shortName(image)).filter((image) => SHIPPED.test(image)));
  return [...images].flatMap((image): Finding[] => {
    const lacking = nodes?.filter((node) => node.isOpen && !node.images.some((name) => shortName(name) === image));
    if (lacking?.length === 0) return [];
    return [
      {
        level: "warning",
        what: `${lacking ? `${listed(lacking)} not list` : "the nodes may lack"} the image ${image}`,
        means:
          "it would be pulled from Docker Hub, where this name is not yours: the pull fails, or somebody else's program gets the pod's secrets",
        fix: "load the image into each node, or name your own registry (docs/guides/real-cluster.md)",
      },
    ];
  });
}

interface Workload {
  readonly spec?: { readonly template?: { readonly spec?: PodSpec }; readonly jobTemplate?: Workload };
}

const podOf = ({ spec }: Workload): PodSpec | undefined => (spec?.jobTemplate?.spec ?? spec)?.template?.spec;

/** Container runtimes report `whitewater:1` as `docker.io/library/whitewater:1`. */
const shortName = (image: string): string => image.replace(/^docker\.io\/(library\/)?/, "");

const listed = ([first, ...others]: readonly NodeFacts[]): string =>
  others.length === 0 ? `node ${first?.name} does` : `${others.length + 1} nodes, such as ${first?.name}, do`;
