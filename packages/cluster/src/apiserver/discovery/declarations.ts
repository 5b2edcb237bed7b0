/**
 * Type declarations of the npm packages that describe Kubernetes' types. scripts/declarations.mjs extracts them.
 *
 * It takes two packages. `kubernetes-models` has descriptions, enumerations and required fields. Only
 * `@kubernetes/client-node` tells `int32` from `int64`, which the errors of field validation name. Both are read as
 * text and never run. Neither says how lists merge, so `machinery/kinds` does.
 * Kubernetes' own `swagger.json` was rejected: no maintained package has it, and nobody would review a copy.
 */
import { readFileSync } from "node:fs";
import { inflateRawSync } from "node:zlib";
import { compiledUrl } from "@coracle/base/threads";

interface Archive {
  readonly index: Readonly<Record<string, readonly [offset: number, size: number]>>;
  readonly texts: Buffer;
}

let archive: Archive | undefined;

/**
 * Reads a declaration by its package and path, such as `kubernetes-models/apps/v1/Deployment.d.ts`. Undefined if there
 * is none.
 */
export function readDeclaration(name: string): string | undefined {
  archive ??= open();
  const entry = Object.hasOwn(archive.index, name) ? archive.index[name] : undefined;
  if (entry === undefined) return undefined;
  const [offset, size] = entry;
  return inflateRawSync(archive.texts.subarray(offset, offset + size)).toString("utf8");
}

function open(): Archive {
  const bytes = readFileSync(compiledUrl("../../declarations.bin", import.meta.url));
  const start = 4 + bytes.readUInt32LE(0);
  return {
    index: JSON.parse(inflateRawSync(bytes.subarray(4, start)).toString("utf8")) as Archive["index"],
    texts: bytes.subarray(start),
  };
}
