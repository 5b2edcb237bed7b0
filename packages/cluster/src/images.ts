/** Tells which program pods run for an image, without a running cluster. */
import { parseImage } from "./kubelet/images/reference.ts";
import type { Program } from "./kubelet/images/types.ts";
import { wellKnownImages } from "./kubelet/images/well-known.ts";
import { workspacePrograms } from "./workspace-images.ts";

/**
 * Undefined if a pod with this image would fail to start. `workspace` is the folder with the systems, and `images` the
 * setting of that name. Whether this machine has the program is not checked.
 */
export function programOf(
  image: string,
  workspace: string,
  images: Readonly<Record<string, Program>> = {},
): Program | undefined {
  const reference = parseImage(image);
  if (reference === undefined) return undefined;
  const { repository, name } = reference;
  const known = Object.hasOwn(wellKnownImages, name) ? wellKnownImages[name] : undefined;
  return images[image] ?? images[repository] ?? workspacePrograms(workspace)(name) ?? known;
}
