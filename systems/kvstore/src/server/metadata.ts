/** Changes to function libraries, users and loaded scripts, which belong to the store and not to a key (store/metadata.ts). */
import { randomBytes } from "node:crypto";
import { ReplyError } from "../reply.ts";
import { operation, operationOn, type Query, runOperation } from "../store/apply/operations.ts";
import type { DecodedOperation, Operation } from "../store/encoding/entry.ts";
import { hasMetadata, type MetadataChange, type MetadataKind, metadataArguments } from "../store/metadata.ts";
import { LOADED_SCRIPTS_VERSION, METADATA_VERSION } from "../store/versions.ts";
import { checkVersions, checkWritable } from "./access.ts";
import type { Backend } from "./backend.ts";
import type { ExecutionContext } from "./command.ts";

const VERSION_TAG_BYTES = 8;
const NO_QUERIES: Query = (_, name) => new ReplyError(`ERR '${name}' does not change a note`);

function runIn(space: ExecutionContext["space"], change: Operation): Operation {
  runOperation(space, change as DecodedOperation, NO_QUERIES);
  return change;
}

export class MetadataWriter {
  readonly #backend: Backend;
  /** Whether this server has made a change, which the store may not show yet. */
  #hasProposedChange = false;

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** Whether SCRIPT LOAD can be replicated now: writes are accepted, and all members support stored scripts. */
  get acceptsScripts(): boolean {
    return (this.refusal() ?? checkVersions(this.#backend, LOADED_SCRIPTS_VERSION)) === undefined;
  }

  /** Why changes are refused now; undefined when they are accepted. */
  refusal(): ReplyError | undefined {
    return checkWritable(this.#backend, undefined) ?? checkVersions(this.#backend, METADATA_VERSION);
  }

  /** Like `change`, but also makes the changes in the context's throwaway overlay. */
  changeNow(
    kind: MetadataKind,
    changes: readonly MetadataChange[],
    { space }: Pick<ExecutionContext, "space">,
  ): readonly Operation[] {
    return changes.length === 0 ? [] : [runIn(space, this.change(kind, changes))];
  }

  /** Like `changeNow`, but only gives the kind a new version token. */
  touchNow(kind: MetadataKind, { space }: Pick<ExecutionContext, "space">): Operation {
    return runIn(space, this.change(kind, []));
  }

  /** The operation that makes the changes ("note" is its name in the log format). Call `refusal` first. */
  change(kind: MetadataKind, changes: readonly MetadataChange[]): Operation {
    this.#hasProposedChange = true;
    return operationOn("edit", [
      Buffer.from("note"),
      ...metadataArguments(kind, randomBytes(VERSION_TAG_BYTES), changes),
    ]);
  }

  /**
   * The operation for FLUSHDB or FLUSHALL. `clear`, which all versions support, also removes the metadata. So it is
   * only used while there is no metadata and no queued command can add any. Otherwise `clear-keys` is used.
   */
  clearKeys(scope: "database" | "all"): Operation {
    const args = scope === "all" ? [] : [scope];
    const { log, store } = this.#backend;
    const mayHaveMetadata =
      log.commandsVersion() >= METADATA_VERSION || this.#hasProposedChange || hasMetadata(store.reader().parts);
    return mayHaveMetadata ? operation("edit", "clear-keys", ...args) : operation("clear", ...args);
  }
}
