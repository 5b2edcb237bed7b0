/** What the table of disasters needs to know of a system. */
import type { KubeObject } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { Site } from "./site.ts";

export interface Subject {
  /** As `coracle` calls it. */
  readonly name: string;
  /** The command that has the subcommand `backups`. */
  readonly program: string;
  /** The StatefulSets whose disks the disasters strike. Their pods are the members. */
  readonly sets: RegExp;
  /** Whether `status` offers to go on with emptied disks. */
  readonly canStartEmpty?: boolean;
  /** Stores a word for good. A system with a log may get the same word twice. */
  write(site: Site, mark: string): Promise<unknown>;
  /** Which of `marks` a member serves, whether or not it is ready. Rejects if it serves nobody. */
  read(site: Site, member: Pod, marks: readonly string[]): Promise<readonly string[]>;
  /** Disasters of this system alone, by their titles. They come last, and resolve with the outcome in a few words. */
  readonly moreRows?: Readonly<Record<string, (production: Site) => Promise<string>>>;
  beforeUp?(site: Site): Promise<unknown>;
  /** Runs after `coracle up`, for example to make the installation smaller. */
  afterUp?(site: Site): Promise<unknown>;
  /** The runbook's steps after `coracle restore`, which has printed `output`. */
  afterRestore?(site: Site, output: string): Promise<unknown>;
  /** What must hold for production after every row, such as that no coin was paid twice. */
  check?(production: Site): Promise<unknown>;
  /** Changes an object on its way into a clone. Undefined leaves it out. */
  cloneObject?(object: KubeObject): KubeObject | undefined;
  /**
   * For a system that stops a copy: takes the place of the check that the copy serves, and archives apart. Resolves with
   * the outcome in a few words.
   */
  judgeCopy?(copy: Site, production: Site, kind: "clone" | "restore"): Promise<string>;
  /** For a system that refuses `command`, which restores production's backup beside it. Resolves as `judgeCopy` does. */
  judgeSecondRestore?(copy: Site, production: Site, command: string): Promise<string>;
}
