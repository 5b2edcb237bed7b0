/**
 * Environment variables from a file that an init container left in a volume (`fileKeyRef`). As in Kubernetes, the file
 * uses a small part of shell syntax: `NAME='value'`, where the value may span several lines, blank lines, and comments.
 */
import { constants, open } from "node:fs/promises";
import { codeOf } from "@coracle/base";
import type { Container } from "kubernetes-types/core/v1.js";
import { ContainerError } from "../errors.ts";
import { resolveBelow } from "../volumes/paths.ts";
import type { MountedVolume } from "../volumes/types.ts";

export interface FileKey {
  readonly volumeName: string;
  readonly path: string;
  readonly key: string;
  readonly optional?: boolean;
}

/** The contents of files in volumes, by volume and path. */
export type EnvFiles = ReadonlyMap<string, string>;

export const pathOf = ({ volumeName, path }: Pick<FileKey, "volumeName" | "path">): string => `${volumeName}/${path}`;

/** More than Linux allows for all variables of a process. */
const MAX_BYTES = 4 << 20;

/** Reads the files to which the container's variables refer. Missing files are omitted. */
export async function readEnvFiles(container: Container, volumes: readonly MountedVolume[]): Promise<EnvFiles> {
  const files = new Map<string, string>();
  for (const { valueFrom } of container.env ?? []) {
    const { fileKeyRef } = (valueFrom ?? {}) as { readonly fileKeyRef?: FileKey };
    const folder = volumes.find(({ name }) => name === fileKeyRef?.volumeName)?.hostPath;
    if (!fileKeyRef || folder === undefined || files.has(pathOf(fileKeyRef))) continue;
    const text = await readRegularFile(folder, fileKeyRef.path).catch((error: unknown) => {
      if (codeOf(error) !== "ENOENT") throw error;
    });
    if (text !== undefined) files.set(pathOf(fileKeyRef), text);
  }
  return files;
}

/**
 * Guards against anything that a container may have put there: a link out of the volume, a pipe without a writer, or an
 * endless file.
 */
async function readRegularFile(folder: string, path: string): Promise<string> {
  const hostPath = await resolveBelow(folder, path, "fileKeyRef.path");
  const file = await open(hostPath, constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOFOLLOW);
  try {
    const stats = await file.stat();
    if (!stats.isFile()) throw configError(`${path} is not a file`);
    if (stats.size > MAX_BYTES) throw configError(`${path} has more than ${MAX_BYTES >> 20} MiB`);
    return await file.readFile("utf8");
  } finally {
    await file.close();
  }
}

/** Matches a declaration, the text between its quotes, and the text after them. */
const DECLARATION = /^([^=\n]*)=(?:[ \t][^\n]*|'([^']*)'([^\n]*))(?:\n|$)/;
const BLANK_OR_COMMENT = /^[ \t]*(?:#[^\n]*)?(?:\n|$)/;

/**
 * The value of `key`; undefined if the file does not declare it. Throws CreateContainerConfigError if a line before it
 * is not a declaration.
 */
export function valueIn(text: string, key: string): string | undefined {
  let line = 1;
  for (let rest = text.replaceAll("\r\n", "\n"); rest !== "";) {
    const match = BLANK_OR_COMMENT.exec(rest) ?? DECLARATION.exec(rest.trimStart());
    if (!match) throw configError(`invalid environment variable format at line ${line}: NAME='value' is expected`);
    const [matched, name, value = "", afterQuote = ""] = match;
    if (name !== undefined) {
      if (name === "" || /\s$/.test(name))
        throw configError(`invalid environment variable format at line ${line}: no name before '='`);
      if (!/^[ \t]*(#.*)?$/.test(afterQuote))
        throw configError(
          `invalid environment variable format at line ${line}: unexpected content after closing quote`,
        );
      if (name === key) return value;
    }
    rest = (name === undefined ? rest : rest.trimStart()).slice(matched.length);
    line += matched.split("\n").length - 1;
  }
  return undefined;
}

const configError = (message: string) => new ContainerError("CreateContainerConfigError", message);
