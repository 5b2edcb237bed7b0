/** The key patterns or the channel patterns of a selector. */
import { compileGlob, type Glob } from "../glob.ts";
import { LazyGlobIndex } from "../glob-index.ts";
import type { Access } from "./access.ts";

interface Entry {
  readonly glob: Glob;
  readonly access: Access;
}

export class Patterns {
  /** What each pattern allows, in the order in which they were given. */
  readonly access = new Map<string, Access>();
  /** Made at the first check: most users are only read to be listed or changed. */
  #index: LazyGlobIndex<Entry> | undefined;

  add(pattern: string, access: Access): void {
    this.access.set(pattern, ((this.access.get(pattern) ?? 0) | access) as Access);
    this.#index = undefined;
  }

  allow(name: string, required: Access): boolean {
    this.#index ??= this.#indexed();
    return this.#index.someCandidate(
      name,
      ({ glob, access }) => glob.matches(name) && (access & required) === required,
    );
  }

  #indexed(): LazyGlobIndex<Entry> {
    const entries: Entry[] = [];
    this.access.forEach((access, pattern) => {
      entries.push({ glob: compileGlob(pattern), access });
    });
    return new LazyGlobIndex(entries);
  }
}
