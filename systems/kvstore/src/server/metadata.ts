/** Changes to function libraries, users and loaded scripts, which belong to the store and not to a key (store/metadata.ts). */
import { randomBytes } from "node:crypto";
import { ReplyError } from "../reply.ts";
import type { DecodedOperation, Operation } from "../store/entry.ts";
import { hasMetadata, type MetadataChange, type MetadataKind, metadataArguments } from "../store/metadata.ts";
import { operation, operationOn, type Query, runOperation } from "../store/operations.ts";
import { LOADED_SCRIPTS_VERSION, METADATA_VERSION } from "../store/versions.ts";
import { refuseIfMembersOutdated, refuseWrite } from "./access.ts";
import type { Backend } from "./backend.ts";
import type { ExecutionContext } from "./command.ts";

const MARK_BYTES = 8;
const NO_QUERIES: Query = (_, name) => new ReplyError(`ERR '${name}' does not change a note`);

export class MetadataWriter {
  readonly #backend: Backend;
  /** Whether this server has made a change, which the store may not show yet. */
  #wereChanged = false;

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** Whether loaded scripts can become data now: writes are accepted, and all members know such data. */
  get acceptsScripts(): boolean {
    return (this.refusal() ?? refuseIfMembersOutdated(this.#backend, LOADED_SCRIPTS_VERSION)) === undefined;
  }

  /** Why changes are refused now; undefined when they are accepted. */
  refusal(): ReplyError | undefined {
    return refuseWrite(this.#backend, undefined) ?? refuseIfMembersOutdated(this.#backend, METADATA_VERSION);
  }

  /** Like `change`, but also makes the changes in the context's throwaway overlay. */
  changeNow(kind: MetadataKind, changes: readonly MetadataChange[], { space }: ExecutionContext): readonly Operation[] {
    if (changes.length === 0) return [];
    const operation = this.change(kind, changes);
    runOperation(space, operation as DecodedOperation, NO_QUERIES);
    return [operation];
  }

  /** The operation that makes the changes. Call `refusal` first. */
  change(kind: MetadataKind, changes: readonly MetadataChange[]): Operation {
    this.#wereChanged = true;
    return operationOn("edit", [Buffer.from("note"), ...metadataArguments(kind, randomBytes(MARK_BYTES), changes)]);
  }

  /**
   * The operation that removes the keys of one database or of all. The form that members of every version know removes
   * the metadata too. It is only used while there is none and none is accepted, since a command that waits in the queue
   * may add some before this operation runs.
   */
  clearKeys(scope: "database" | "all"): Operation {
    const args = scope === "all" ? [] : [scope];
    const { log, store } = this.#backend;
    const mayHaveMetadata =
      log.commandsVersion() >= METADATA_VERSION || this.#wereChanged || hasMetadata(store.reader().parts);
    return mayHaveMetadata ? operation("edit", "clear-keys", ...args) : operation("clear", ...args);
  }
}
