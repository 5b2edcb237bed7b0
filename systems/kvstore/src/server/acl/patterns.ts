/** The key patterns or the channel patterns of a selector. */
import { compileGlob, type Glob } from "../glob.ts";
import { GlobIndex } from "../glob-index.ts";
import type { Access } from "./access.ts";

export class Patterns {
  /** What each pattern allows, in the order in which they were given. */
  readonly access = new Map<string, Access>();
  /** Made at the first check: most users are only read to be listed or changed. */
  #index: GlobIndex<{ readonly glob: Glob; readonly access: Access }> | undefined;

  add(pattern: string, access: Access): void {
    this.access.set(pattern, ((this.access.get(pattern) ?? 0) | access) as Access);
    this.#index = undefined;
  }

  allow(name: string, wanted: Access): boolean {
    this.#index ??= this.#indexed();
    return this.#index.someCandidate(name, ({ glob, access }) => glob.matches(name) && (access & wanted) === wanted);
  }

  #indexed() {
    const index = new GlobIndex<{ readonly glob: Glob; readonly access: Access }>();
    for (const [pattern, access] of this.access) index.add({ glob: compileGlob(pattern), access });
    return index;
  }
}
