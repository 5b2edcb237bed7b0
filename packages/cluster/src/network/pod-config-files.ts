/** Small files that pass settings to running pods. Pods watch them; they are replaced when their content changes. */
import { chmodSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { replaceFileSync } from "@coracle/base/files";

/**
 * Creates `dir` and deletes its content, since files of an earlier run are no longer valid. All users can read the
 * folder, because pods can run as any user. Others still can't access the cluster's folder around it.
 */
export function emptyPodFolder(dir: string): void {
  mkdirSync(dir, { recursive: true });
  chmodSync(dir, 0o755);
  for (const name of readdirSync(dir)) rmSync(join(dir, name), { recursive: true, force: true });
}

/** Files are written synchronously. They are small, and a pod must not start before its file exists. */
export class PodConfigFiles {
  readonly #written = new Map<string, string>();

  constructor(dir: string) {
    emptyPodFolder(dir);
  }

  /** Writes the given texts by path, and deletes all other files. */
  replaceAll(texts: ReadonlyMap<string, string>): void {
    for (const [file, text] of texts) if (this.#written.get(file) !== text) this.#write(file, text);
    for (const file of [...this.#written.keys()]) if (!texts.has(file)) this.#remove(file);
  }

  #write(file: string, text: string): void {
    replaceFileSync(file, [text], { mode: 0o644, durable: false });
    this.#written.set(file, text);
  }

  #remove(file: string): void {
    this.#written.delete(file);
    rmSync(file, { force: true });
  }
}
