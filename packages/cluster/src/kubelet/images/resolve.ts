/** Finds the local program that runs in place of a container image. */
import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import { lookup } from "@coracle/base";
import type { Container } from "kubernetes-types/core/v1.js";
import { ContainerError } from "../errors.ts";
import { linkApplets } from "./applets.ts";
import { linkBuiltInPrograms, standInsOf } from "./built-in-programs.ts";
import { findProgram } from "./find-program.ts";
import { type ImageReference, parseImage } from "./reference.ts";
import { isPlausibleTag } from "./tags.ts";
import type { ImageTable, Program } from "./types.ts";
import { wellKnownImages } from "./well-known.ts";

/** The program of an image, and the PATH for its containers. */
export interface ResolvedImage {
  readonly program: Program;
  readonly path: string;
  readonly standIn?: StandIn;
}

/** A workspace program that runs in place of one that this machine lacks. */
export interface StandIn {
  readonly program: Program;
  /** Says so to the user. */
  readonly message: string;
}

export interface ImageOptions {
  readonly table: ImageTable;
  /** The folder of links to busybox's tools. */
  readonly applets: string;
  /** The folder of Coracle's imitations of programs such as wget and nc. */
  readonly programs: string;
  /** Where this machine's programs are. */
  readonly hostPath: string;
}

/** Throws InvalidImageName, or ErrImagePull with advice. */
export function resolveImage(image: string, options: ImageOptions): ResolvedImage {
  const reference = parseImage(image);
  if (reference === undefined) {
    throw new ContainerError(
      "InvalidImageName",
      `Failed to apply default image tag "${image}": couldn't parse image name "${image}": invalid reference format`,
    );
  }
  const { table } = options;
  const mapped = mappedProgram(image, reference, table);
  if (mapped !== undefined) return withPath({ ...mapped, command: mapped.command ?? [] }, false, options);
  return resolveWellKnown(image, reference, options);
}

const mappedProgram = (image: string, { repository, name }: ImageReference, { extra, system }: ImageTable) =>
  extra?.[image] ?? extra?.[repository] ?? system(name);

/** The folder with the files of an image. Throws ErrImagePull with advice. */
export function filesOfImage(image: string, table: ImageTable): string {
  const reference = parseImage(image);
  const files = reference && mappedProgram(image, reference, table)?.files;
  if (files !== undefined) return files;
  const advice = `name their folder as \`files\` under \`images\` in the cluster's config file`;
  throw new ContainerError("ErrImagePull", `image "${image}" has no files on this machine: ${advice}`);
}

function resolveWellKnown(image: string, { name, tag }: ImageReference, options: ImageOptions): ResolvedImage {
  const known = Object.hasOwn(wellKnownImages, name) ? wellKnownImages[name] : undefined;
  const hint = `map it under \`images\` in the cluster's config file`;
  if (known === undefined) {
    throw new ContainerError("ErrImagePull", `image "${image}" maps to no program on this machine: ${hint}`);
  }
  const { needs, standIn: _, prefersApplets = false, newest, tagVariable, ...others } = known;
  const env = tagVariable && tag ? { ...others.env, [tagVariable]: tag } : others.env;
  const program = { ...others, ...(env && { env }), executable: needs };
  if (tag !== undefined && !isPlausibleTag(tag, newest)) {
    throw new ContainerError("ErrImagePull", `${image}: not found: no such tag as far as this cluster knows; ${hint}`);
  }
  const standIn = standInFor(name, options);
  if (standIn) {
    const { pathDirs = [], hostDirs = [] } = standIn.program;
    const { path, ...resolved } = withPath({ ...program, pathDirs, hostDirs }, prefersApplets, options);
    return { ...resolved, path: `${path}:${standInsOf(options.programs)}`, standIn };
  }
  const resolved = withPath(program, prefersApplets, options);
  if (findProgram(needs, resolved.path) === undefined) {
    throw new ContainerError(
      "ErrImagePull",
      `image "${image}" runs this machine's ${needs}, which is not on PATH: install it, or ${hint}`,
    );
  }
  return resolved;
}

/** Undefined if the well-known image of this name has none, or needs none on this machine. */
export function standInFor(name: string, { table, hostPath }: ImageOptions): StandIn | undefined {
  const { needs = "", standIn } = lookup(wellKnownImages, name) ?? {};
  const program = standIn && findProgram(needs, hostPath) === undefined ? table.system(standIn) : undefined;
  return program && { program, message: `This machine has no ${needs}, so ${standIn} stands in for it` };
}

/** Builds the container's PATH. The imitations precede the host's programs, since they use the cluster's DNS. */
function withPath(program: Program, prefersApplets: boolean, options: ImageOptions): ResolvedImage {
  const { applets, programs, hostPath } = options;
  const host = hostPath.split(":").filter(Boolean);
  const tools = prefersApplets ? [applets, ...host] : [...host, applets];
  const path = [...new Set([...(program.pathDirs ?? []), programs, ...tools])].join(":");
  return {
    program: { ...program, hostDirs: [...(program.hostDirs ?? []), ...(program.pathDirs ?? []), applets, programs] },
    path,
  };
}

const standardPath = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"];

/** Replaces the program's absolute path in the image by its bare name if this machine lacks that path. */
function withLocalExecutable([file = "", ...rest]: readonly string[], { executable }: Program): readonly string[] {
  const isImageOnlyPath = file.startsWith("/") && basename(file) === executable && !existsSync(file);
  return [isImageOnlyPath ? basename(file) : file, ...rest];
}

/**
 * The command line of a container before `$(VAR)` is expanded. The container's command and args take precedence over
 * the image's. Throws CreateContainerError if none has one.
 */
export function commandLine({ command, args }: Container, program: Program): readonly string[] {
  if (command?.length) return [...withLocalExecutable(command, program), ...(args ?? [])];
  if (program.flagsGoTo && args && /^-|\.conf$/.test(args[0] ?? "")) return [program.flagsGoTo, ...args];
  const line = [...program.command, ...(args?.length ? args : (program.args ?? []))];
  if (line.length === 0) throw new ContainerError("CreateContainerError", "Error: no command specified");
  return line;
}

/** The options for resolving images. Creates the folders of programs below the cluster's folder. */
export async function imageOptions(dir: string, table: ImageTable): Promise<ImageOptions> {
  const hostPath = [process.env.PATH ?? "", ...standardPath].join(":");
  const applets = await linkApplets(join(dir, "applets"));
  return { table, applets, programs: linkBuiltInPrograms(join(dir, "programs"), hostPath), hostPath };
}
