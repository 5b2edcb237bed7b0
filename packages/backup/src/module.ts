/**
 * The interface that a system implements for `coracle backup`, `restore` and `down`. The system's package.json names the
 * module (`coracle.backup`).
 */

import type { Readable, Writable } from "node:stream";
import type { Harm } from "@coracle/base";
import type { KubeClient } from "@coracle/kube";

export interface BackupContext {
  readonly kube: KubeClient;
  readonly namespace: string;
  /** The name of the installation, for `nameIn` of `@coracle/kube`. Default: the name of the system. */
  readonly installation?: string | undefined;
  /** Reads what the manifests have under this Secret and key, from where this installation has it. */
  readSecret?(name: string, key: string): Promise<string | undefined>;
  /** How long one step may wait for pods. Default: five minutes. */
  readonly timeoutMs?: number;
  /** Runs a command in a container and connects its standard streams. */
  pipe(
    pod: { readonly name: string; readonly container: string },
    command: readonly string[],
    streams: { readonly input?: Readable; readonly output: Writable; readonly onStderr?: (chunk: Buffer) => void },
  ): Promise<{
    readonly code: number;
    readonly stderr: string;
    /** @deprecated Use `stderr`. */
    readonly said: string;
  }>;
  /** Forwards a loopback port to a pod's, until `stop`. Only on the operator's machine. */
  forwardPort?(pod: string, port: number): Promise<{ readonly host: string; readonly port: number; stop(): void }>;
  /** A restore calls this once the data is replaced, if it can still fail afterwards. Never rejects. */
  onReplaced?(): Promise<void>;
  log(line: string): void;
  /** @deprecated Use `log`. */
  say(line: string): void;
}

/** `--json` prints the whole object; without it, only `text` is printed. */
export interface BackupResult {
  readonly text: string;
  /** After a restore with `isUnsaved`: where the former data is, each as `POD:PATH`. Undefined if it was not kept. */
  readonly setAside?: readonly string[];
}

export interface SaveOptions {
  readonly parent: string;
  readonly withKeys: boolean;
  /** Saves the other shards if one is lost. */
  readonly allowMissingSlots?: boolean;
  /** The data is about to be replaced or deleted, so it is worth saving even if it is known to be old. */
  readonly isSafetyCopy?: boolean;
}

export interface SaveKeysOptions {
  readonly folder: string;
  /** ` --context NAME` if the operator has named one, for the commands that the result suggests. */
  readonly contextFlag?: string;
}

export interface RestoreOptions {
  /** The backup's folder, or the file of a backup that has only one. */
  readonly folder: string;
  /** The name of a pod, if only that one is to be restored. */
  readonly only: string | undefined;
  /** Set if only this shard is to be restored. */
  readonly shard?: number | undefined;
  /** The operator has accepted the losses of the kind `unsafe`. */
  readonly isForced?: boolean;
  /** The operator has accepted only the losses with these harms. Since 0.5.0. */
  readonly accepted?: readonly Harm[] | undefined;
  /** The present data could not be saved, so the module should keep it on its volumes. */
  readonly isUnsaved?: boolean;
  /** `findLosses` notes here which pods were down, and how many bytes they need. `restore` checks their volumes first. */
  readonly uncheckedRoom?: Map<string, number>;
}

/** What a command is about to do. `pods` lose their volumes; without it, the whole system does, with its Secrets. */
export type DestructiveAction =
  ({ readonly kind: "restore" } & RestoreOptions) | { readonly kind: "delete"; readonly pods?: readonly string[] };

export interface Loss {
  /**
   * - `data`: the last copy of data that `save` can keep.
   * - `keys`: private keys that may hold coins, which `saveKeys` can keep.
   * - `unsafe`: harm that no copy undoes, such as paying a withdrawal twice. The command refuses.
   */
  readonly kind: "data" | "keys" | "unsafe";
  /** Whole sentences with figures. For `unsafe`, also what to do instead. */
  readonly text: string;
  /** For `unsafe` in a restore: the flag that accepts it. Without one, only `--force` does. Since 0.5.0. */
  readonly harm?: Harm;
}

/** Members whose data is lost must start empty before they can take a restore. */
export interface Restart {
  readonly losses: readonly Loss[];
  /** May delete PVCs, so check the backup first. */
  run(context: BackupContext): Promise<void>;
}

export interface BackupModule {
  /** Creates the backup as a folder in `parent`; see `saveFolder`. */
  save(context: BackupContext, options: SaveOptions): Promise<BackupResult>;
  restore(context: BackupContext, options: RestoreOptions): Promise<BackupResult>;
  /**
   * Whether a pod serves the data. A restore then stops if `save` fails, unless it has `--no-backup`. Default: whether all
   * pods are ready.
   */
  hasReadyMember?(context: BackupContext): Promise<boolean>;
  /** Before a restore that runs inside the cluster: waits for the pods, and changes nothing. Undefined if they can take it. */
  planRestart?(
    context: BackupContext,
    options: Pick<RestoreOptions, "shard" | "isForced" | "accepted">,
  ): Promise<Restart | undefined>;
  /**
   * What would be lost? Changes nothing, and answers also if pods are down or gone: what it can't see counts as lost. For
   * a restore, it rejects if the backup fails its checks.
   */
  findLosses?(context: BackupContext, action: DestructiveAction): Promise<readonly Loss[]>;
  /**
   * Gives a member with a new disk what it can't fetch from the others by itself. `parent` is a private folder that the
   * caller removes.
   */
  fillDisk?(context: BackupContext, options: { readonly pod: string; readonly parent: string }): Promise<void>;
  /**
   * Lets a shard that has begun empty serve the slots that no shard owns, without keys. Resolves once all slots are served.
   * `parent` is as for `fillDisk`.
   */
  serveLostSlots?(context: BackupContext, options: { readonly shard: number; readonly parent: string }): Promise<void>;
  /**
   * Writes every private key that may hold coins into an existing folder, also from volumes without a running pod.
   * Rejects if one can't be read. The result says how to import them.
   */
  saveKeys?(context: BackupContext, options: SaveKeysOptions): Promise<BackupResult>;
}
