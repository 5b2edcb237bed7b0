/** Bundling takes as long as a short run, so its result is kept until one of its files changes. */
import { mkdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { replaceFile } from "@coracle/base/files";

const FOLDER = "node_modules/.cache/coracle-simulation";

export interface Bundle {
  readonly code: string;
  /** The files that it depends on, relative to the checkout. */
  readonly inputs: readonly string[];
}

export async function cached(root: string, name: string, build: () => Promise<Bundle>): Promise<string> {
  const file = join(root, FOLDER, `${name}.json`);
  const stampsOf = ({ inputs }: Bundle): string =>
    inputs
      .map((path) => statSync(join(root, path), { throwIfNoEntry: false }))
      .map((stats) => `${stats?.mtimeMs}:${stats?.size}`)
      .join();
  const kept = read(file);
  if (kept && kept.stamps === stampsOf(kept)) return kept.code;
  const startMs = Date.now();
  const bundle = await build();
  const isNewer = (path: string) => (statSync(join(root, path), { throwIfNoEntry: false })?.mtimeMs ?? 0) >= startMs;
  if (bundle.inputs.some(isNewer)) return bundle.code;
  mkdirSync(join(root, FOLDER), { recursive: true });
  // Several searches may start at once.
  const draft = `${file}.${process.pid}`;
  await replaceFile(file, JSON.stringify({ ...bundle, stamps: stampsOf(bundle) }), { draft, durable: false });
  return bundle.code;
}

function read(file: string): (Bundle & { readonly stamps: string }) | undefined {
  try {
    return JSON.parse(readFileSync(file, "utf8"));
  } catch {
    return undefined;
  }
}
