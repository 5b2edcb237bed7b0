/** A program on this machine that runs in place of an image. */
export interface Program {
  /** The image's ENTRYPOINT. It runs if the container sets no command. */
  readonly command: readonly string[];
  /** The name of the program. A command may name it by its path in the image, such as `/usr/local/bin/etcd`. */
  readonly executable?: string;
  /** The image's CMD: the arguments if the container sets neither command nor args. */
  readonly args?: readonly string[];
  /** The program that gets `args` which begin with a flag or a `.conf` file, as the entry point of `redis` has it. */
  readonly flagsGoTo?: string;
  /** Folders to put in front of PATH, so that commands such as `kvstore` are found. */
  readonly pathDirs?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** The image's WORKDIR; default `/`. */
  readonly workingDir?: string;
  /** The image's USER, if known. `runAsNonRoot` is checked against it. */
  readonly user?: number;
  /**
   * Folders of the image that the container can write to. They are empty at the start of each run, unless the container
   * mounts something there.
   */
  readonly ownDirs?: readonly string[];
  /**
   * Host folders that the program needs at their own path, such as its code. If a private root would hide them, they
   * are mounted read-only.
   */
  readonly hostDirs?: readonly string[];
  /** The content of `image` volumes of this image, read-only. An image used only as a volume has an empty `command`. */
  readonly files?: string;
}

/** Maps image names to programs. */
export interface ImageTable {
  /** The workspace program with this name (`kvstore`), for images such as `coracle/kvstore:1.0`. */
  system(name: string): Program | undefined;
  /** Makes sure that the workspace program of an image is built. Rejects with ErrImagePull. */
  pull?(program: Program): Promise<void>;
  /** Images from the cluster's config file, by full reference (`redis:7`) or by repository (`ghcr.io/acme/tool`). */
  readonly extra?: Readonly<Record<string, Program>>;
}
