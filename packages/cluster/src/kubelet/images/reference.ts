/** Parses container image references, such as `ghcr.io/acme/app:1.0`. */
import { createHash } from "node:crypto";

export interface ImageReference {
  /** Includes the registry, but neither tag nor digest: `ghcr.io/acme/tool`. */
  readonly repository: string;
  /** The last path segment: `tool`. */
  readonly name: string;
  /** The last two path segments: `acme/tool`. */
  readonly qualifiedName: string;
  readonly tag: string | undefined;
}

const PATTERN = /^([a-z0-9][a-z0-9._:-]*\/)*[a-z0-9][a-z0-9._-]*(:[\w][\w.-]{0,127})?(@sha256:[0-9a-f]{64})?$/i;

/** Splits an image reference. Undefined if it is invalid. */
export function parseImage(image: string): ImageReference | undefined {
  if (image.length > 1024 || !PATTERN.test(image)) return undefined;
  const [untagged = ""] = image.split("@");
  const slash = untagged.lastIndexOf("/");
  const colon = untagged.indexOf(":", slash + 1);
  const repository = colon < 0 ? untagged : untagged.slice(0, colon);
  const segments = repository.split("/");
  return {
    repository,
    name: segments.at(-1) ?? "",
    qualifiedName: segments.slice(-2).join("/"),
    tag: colon < 0 ? undefined : untagged.slice(colon + 1),
  };
}

/** A stable identifier for status.imageID. It hashes the name, since there are no image layers here. */
export const imageIdOf = (image: string): string =>
  `${parseImage(image)?.repository ?? image}@sha256:${createHash("sha256").update(image).digest("hex")}`;
