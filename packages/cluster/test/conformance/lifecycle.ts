/** What most texts of the list ask of a kind: it is in discovery, and its objects can be written and read in all ways. */
import { eventually } from "@coracle/testing";
import { expect } from "vitest";
import type { ApiObject } from "../../src/machinery/types.ts";
import { call, gone, must, namespace, unique, watch } from "./server.ts";

export interface Kind {
  /** Such as `apps/v1`, or `v1`. */
  readonly groupVersion: string;
  readonly plural: string;
  readonly isNamespaced?: boolean;
  /** The fields of an object apart from its metadata. */
  readonly fields: (name: string) => ApiObject;
  /** The name of an object, if not every name is valid. */
  readonly name?: (prefix: string) => string;
  /** A part of the status to write through its subresource. */
  readonly status?: ApiObject;
  /** Subresources that discovery must list. */
  readonly subresources?: readonly string[];
  /** Whether a deletion may take a while, since finalizers or pods must go first. */
  readonly isSlow?: boolean;
}

export const rootOf = (groupVersion: string): string =>
  groupVersion.includes("/") ? `/apis/${groupVersion}` : `/api/${groupVersion}`;

async function isDiscovered({ groupVersion, plural, subresources = [] }: Kind): Promise<void> {
  const [group, version] = groupVersion.split("/");
  if (version) {
    const { groups } = await must("GET", "/apis");
    expect(groups.map(({ name }: ApiObject) => name)).toContain(group);
    const { versions } = await must("GET", `/apis/${group}`);
    expect(versions.map((each: ApiObject) => each.version)).toContain(version);
  }
  const { resources } = await must("GET", rootOf(groupVersion));
  const names = resources.map(({ name }: ApiObject) => name);
  expect(names).toEqual(expect.arrayContaining([plural, ...subresources.map((each) => `${plural}/${each}`)]));
}

/** Create, get, list, watch, patch, update, status, delete and deletecollection. */
export async function walkKind(kind: Kind): Promise<void> {
  const { groupVersion, plural, isNamespaced = false, fields, name: nameOf = unique, status } = kind;
  await isDiscovered({ ...kind, subresources: [...(status ? ["status"] : []), ...(kind.subresources ?? [])] });
  const place = isNamespaced ? `/namespaces/${await namespace()}` : "";
  const path = `${rootOf(groupVersion)}${place}/${plural}`;
  const label = unique("set");
  const make = (name: string) => ({ metadata: { name, labels: { walk: label } }, ...fields(name) });
  const names = ["a", "b", "c"].map((each) => nameOf(each));
  const [first = ""] = names;
  const following = await watch(path, `labelSelector=walk%3D${label}`);
  for (const name of names) await must("POST", path, make(name));
  expect((await must("GET", `${path}/${first}`)).metadata.name).toBe(first);
  const listed = async () => (await must("GET", `${path}?labelSelector=walk%3D${label}`)).items as ApiObject[];
  expect(await listed()).toHaveLength(3);
  await following.next("ADDED", ({ metadata }) => metadata?.name === first);

  const patched = await must("PATCH", `${path}/${first}`, { metadata: { annotations: { patched: "true" } } });
  expect(patched.metadata.annotations).toMatchObject({ patched: "true" });
  await following.next("MODIFIED", ({ metadata }) => metadata?.annotations?.patched === "true");
  await update(`${path}/${first}`, ({ metadata }) => {
    metadata.annotations = { ...metadata.annotations, updated: "true" };
  });
  await following.next("MODIFIED", ({ metadata }) => metadata?.annotations?.updated === "true");
  if (status) await walkStatus(`${path}/${first}`, status);

  await must("DELETE", `${path}/${first}`, { propagationPolicy: "Background" });
  await gone(`${path}/${first}`);
  await following.next("DELETED", ({ metadata }) => metadata?.name === first);
  following.stop();
  await must("DELETE", `${path}?labelSelector=walk%3D${label}`);
  await eventually(listed, (items) => items.length === 0);
}

/** Reads the object, changes it and writes it back. Tries again if somebody else was faster. */
export async function update(path: string, change: (object: ApiObject) => void, subresource = ""): Promise<ApiObject> {
  const write = async () => {
    const object = await must("GET", path);
    change(object);
    return call("PUT", `${path}${subresource}`, object);
  };
  const { status, body } = await eventually(write, (answer) => answer.status !== 409);
  expect(status, body.message).toBe(200);
  return body;
}

/** The status subresource can be read, patched and replaced. Other readers see the changes. */
export async function walkStatus(path: string, status: ApiObject): Promise<void> {
  expect((await must("GET", `${path}/status`)).metadata.uid).toBeDefined();
  const annotations = { patchedstatus: "true" };
  const patched = await must("PATCH", `${path}/status`, { metadata: { annotations }, status });
  expect(patched.status).toMatchObject(status);
  await update(
    path,
    (object) => {
      object.status = { ...object.status, ...status };
    },
    "/status",
  );
}
