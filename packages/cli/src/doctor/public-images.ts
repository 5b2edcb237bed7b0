/**
 * Warns of images that would be pulled from Docker Hub by mistake. The manifests name locally built images without a
 * registry, so a node that lacks one pulls it from there. Whoever owns that name would get the pods' secrets and
 * volumes.
 */
import type { DeployedObject } from "../deployment/deployment.ts";
import { podSpecOf } from "./pod-spec.ts";
import type { Finding, NodeFacts } from "./types.ts";

/** The image names in our manifests, including mojave's former ones. */
export const OUR_IMAGES =
  /^(coracle\/[^/]+|(starkgiwook|1sixtech)\/mojave-[^/]+|(whitewater|blockchain-node)([:@].*)?)$/;

/** A kubelet lists only this many of its images, the largest. */
const MAX_LISTED_IMAGES = 50;

/**
 * Reports images that a schedulable node lacks, if they are ours or have `imagePullPolicy: Never`. The level is `fault`
 * if certainly no node has the image. `nodes` is undefined if the user may not read them.
 */
export function publicImages(items: readonly DeployedObject[], nodes: readonly NodeFacts[] | undefined): Finding[] {
  const containers = items
    .flatMap(({ object }) => podSpecOf(object) ?? [])
    .flatMap((pod) => [...(pod.initContainers ?? []), ...pod.containers])
    .map(({ image = "", imagePullPolicy }) => ({ image: shortName(image), isPulled: imagePullPolicy !== "Never" }));
  const images = new Set(
    containers.filter((each) => !each.isPulled || OUR_IMAGES.test(each.image)).map(({ image }) => image),
  );
  const schedulable = nodes?.filter(({ isSchedulable }) => isSchedulable);
  return [...images].flatMap((image): Finding[] => {
    const lacking = schedulable?.filter((node) => !node.images.some((name) => isNamed(name, image)));
    if (lacking?.length === 0) return [];
    const isOnNoNode =
      lacking?.length === schedulable?.length && lacking?.every((node) => node.images.length < MAX_LISTED_IMAGES);
    return [
      {
        level: isOnNoNode ? "fault" : "warning",
        what: `${lacking ? `${nodesDoPhrase(lacking)} not list` : "the nodes may lack"} the image ${image}`,
        means: containers.some((each) => each.image === image && each.isPulled)
          ? "it would be pulled from Docker Hub, where this name is not yours: the pull fails, or somebody else's program gets the pod's secrets"
          : "its pods don't start there, because their imagePullPolicy is Never",
        fix: "load the image into each node, or name your own registry (docs/operate/manifests.md)",
      },
    ];
  });
}

const isNamed = (listedName: string, image: string): boolean =>
  [image, `${image}:latest`].includes(shortName(listedName));

/** Container runtimes report `whitewater:1` as `docker.io/library/whitewater:1`. */
const shortName = (image: string): string => image.replace(/^docker\.io\/(library\/)?/, "");

const nodesDoPhrase = ([first, ...others]: readonly NodeFacts[]): string =>
  others.length === 0 ? `node ${first?.name} does` : `${others.length + 1} nodes, such as ${first?.name}, do`;
