/**
 * Installations may share a destination. One with the system's own name has its backups at the top, and any other in
 * `installations/NAME/`, which is a destination in its own right.
 */
import type { Installation } from "@coracle/kube";
import { BackupError } from "../errors.ts";
import { openDestination } from "./open.ts";
import type { Destination, DestinationOptions } from "./types.ts";

const FOLDER = "installations/";
const NAME = /^[a-z0-9][-a-z0-9]*$/;
const URL_WITH_NAME = /^([^?]*[^/?])\/installations\/([a-z0-9][-a-z0-9]*)\/?(\?.*)?$/;

/** The part of a destination to which this installation writes. */
export async function openOwnBackups(
  url: string,
  { system, name }: Installation,
  options?: DestinationOptions,
): Promise<Destination> {
  if (name && !NAME.test(name)) throw new BackupError("bad-setting", `"${name}" is not the name of an installation.`);
  return partOf(await openDestination(url, options), system, name || system);
}

/** The same for reading, where a URL that ends with `/installations/NAME` means the backups of that installation. */
export function openBackups(url: string, reader: Installation, options?: DestinationOptions): Promise<Destination> {
  const [, root, name, query = ""] = URL_WITH_NAME.exec(url.trim()) ?? [];
  if (root === undefined) return openOwnBackups(url, reader, options);
  return openOwnBackups(root + query, { ...reader, name }, options);
}

const urlOf = (root: Destination, name: string): string => root.url.replace(/\/?(\?|$)/, `/${FOLDER}${name}$1`);

function partOf(root: Destination, system: string, name: string): Destination {
  const prefixOf = (installation: string): string => (installation === system ? "" : `${FOLDER}${installation}/`);
  const prefix = prefixOf(name);
  const inRoot = (key: string): string => prefix + key;
  return {
    url: prefix ? urlOf(root, name) : root.url,
    kind: root.kind,
    put: (key, content, signal) => root.put(inRoot(key), content, signal),
    get: (key, signal) => root.get(inRoot(key), signal),
    async *list(folder, { after, signal } = {}) {
      for await (const object of root.list(inRoot(folder), { after: after && inRoot(after), signal }))
        yield { ...object, key: object.key.slice(prefix.length) };
    },
    folders: (folder, signal) => root.folders(inRoot(folder), signal),
    delete: (keys, signal) => root.delete(keys.map(inRoot), signal),
    async neighbours(signal) {
      const urls: string[] = [];
      for (const other of [system, ...(await root.folders(FOLDER, signal))])
        if (other !== name && (await root.folders(`${prefixOf(other)}${system}/`, signal)).length > 0)
          urls.push(urlOf(root, other));
      return urls;
    },
    [Symbol.dispose]: () => root[Symbol.dispose](),
  };
}
