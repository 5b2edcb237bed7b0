/** Reads Kubernetes objects from a file, a folder of files, or a folder with a kustomization. */

import { existsSync } from "node:fs";
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { readText } from "@coracle/base/text";
import type { KubeObject } from "@coracle/kube";
import { parseAllDocuments, type ScalarTag } from "yaml";
import { usageError } from "../errors.ts";
import { isKustomization, isManifest } from "./folder-content.ts";
import { type ImageChange, withImages } from "./images.ts";
import { render } from "./render.ts";

export interface Manifest extends KubeObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly annotations?: Readonly<Record<string, string>>;
  };
}

/** The fields of a kustomization that need no kubectl. */
interface Kustomization {
  readonly resources?: unknown;
  readonly images?: readonly ImageChange[];
  readonly [other: string]: unknown;
}

/** Rejects with CliError for anything but Kubernetes objects, naming the file and, for bad YAML, the line. */
export async function readManifests(path: string): Promise<Manifest[]> {
  const objects = await objectsAt(path);
  if (objects.length === 0)
    throw usageError(
      `${path} holds no Kubernetes objects (.yaml, .yml or .json). Nothing was applied.\n` +
        'To drill what runs already, name it under "coracle" in package.json: "workload": NAME, "namespace": NAME',
    );
  return objects;
}

async function objectsAt(path: string): Promise<Manifest[]> {
  const info = await stat(path).catch(() => undefined);
  if (!info) throw usageError(`${path} does not exist. Nothing was applied.`);
  if (!info.isDirectory()) return readObjects(path);
  const names = await readdir(path);
  const kustomization = names.find(isKustomization);
  if (kustomization) return readKustomization(path, join(path, kustomization));
  const files = names.filter(isManifest).sort();
  return (await Promise.all(files.map((name) => readObjects(join(path, name))))).flat();
}

/** Local resources and images are read here, so that the built-in systems need no kubectl. It renders all else. */
async function readKustomization(dir: string, file: string): Promise<Manifest[]> {
  const [document] = parseAllDocuments(await readText(file));
  const { resources, images = [], apiVersion: _, kind: __, ...others } = (document?.toJS() ?? {}) as Kustomization;
  const isLocal = Array.isArray(resources) && resources.every((resource) => existsSync(join(dir, String(resource))));
  if (!isLocal || !Array.isArray(images) || Object.keys(others).length > 0)
    return parseManifests(file, await render("kubectl", file, ["kustomize", "--enable-helm", "--", dir]));
  const objects = (await Promise.all(resources.map((resource) => objectsAt(join(dir, String(resource)))))).flat();
  return images.length === 0 ? objects : objects.map((object) => withImages(object, images));
}

/** kubectl reads `defaultMode: 0400` as an octal number, as in YAML 1.1. */
const octal: ScalarTag = {
  default: true,
  tag: "tag:yaml.org,2002:int",
  test: /^0[0-7]+$/,
  resolve: (text) => Number.parseInt(text, 8),
};

/** It also reads YAML 1.1's words for true and false. Dates stay text, so the whole schema of 1.1 would not do. */
const boolean: ScalarTag = {
  default: true,
  tag: "tag:yaml.org,2002:bool",
  test: /^(?:[yYnN]|[Yy]es|YES|[Nn]o|NO|[Oo]n|ON|[Oo]ff|OFF)$/,
  resolve: (text) => /^(y|on)/i.test(text),
};

const readObjects = async (file: string): Promise<Manifest[]> => parseManifests(file, await readText(file));

/** `file` is for errors. */
export function parseManifests(file: string, text: string): Manifest[] {
  return parseAllDocuments(text, { merge: true, customTags: (tags) => [octal, boolean, ...tags] }).flatMap(
    (document) => {
      const [error] = document.errors;
      if (error) throw usageError(`${file}: ${error.message}\nNothing was applied.`);
      return flatten(document.toJS()).map((object) => toManifest(file, object));
    },
  );
}

function flatten(object: unknown): unknown[] {
  if (object === null || object === undefined) return [];
  const { kind, items } = object as { kind?: unknown; items?: unknown };
  return kind === "List" && Array.isArray(items) ? items : [object];
}

function toManifest(file: string, object: unknown): Manifest {
  const { apiVersion, kind, metadata } = object as Partial<Manifest>;
  const missing = [!apiVersion && "apiVersion", !kind && "kind", !metadata?.name && "metadata.name"].filter(Boolean);
  if (missing.length > 0)
    throw usageError(
      `${file}: an object without ${missing.join(", ")} is not a Kubernetes object. Nothing was applied.`,
    );
  return object as Manifest;
}
