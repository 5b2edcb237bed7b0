/**
 * Applies the operations of a log entry in bounded memory. The primary keeps its entries small (dry-run.ts), but the
 * log may have larger ones, from an earlier version or from a primary with more memory. Such an entry must not crash
 * the member, which would replay it and crash again at every start.
 *
 * So once the changes in memory grow too large, they are spilled to LMDB in the middle of the entry, together with how
 * far it has got. After a crash, the entry is resumed from there. It stays atomic for clients: nothing else runs while
 * it is applied, and a store that opens with a part of an entry answers no reads until it has the rest.
 */

import type { Entry, Position } from "@coracle/lease-log";
import { KvStoreError } from "../../errors.ts";
import { type Reply, ReplyError } from "../../reply.ts";
import { type DecodedOperation, decodeEntry } from "../encoding/entry.ts";
import { reportApplied } from "../garbage.ts";
import type { OperationRunner } from "../keyspace.ts";
import { OPERATIONS } from "./operations.ts";
import { warmUp } from "./warm-up.ts";
import { withoutGuards } from "./watch-guards.ts";

/** How much of the entry at this position is done. */
export interface EntryProgress extends Position {
  /** The operations of the entry before this index are done. */
  readonly place: number;
  /** This many operations are done inside the transaction at that index. */
  readonly done: number;
}

export interface SpillHooks {
  /** Whether the changes in memory must be written before more are made. */
  isFull(): boolean;
  spill(progress: EntryProgress): void;
}

export class EntryApplier implements OperationRunner {
  /** The index of the operation under way. */
  operationIndex = 0;
  readonly #hooks: SpillHooks;
  #entry: Position = { epoch: 0, index: 0 };
  #done = 0;
  /** How many operations at this index were done before a crash. */
  #doneBeforeCrash = 0;

  constructor(hooks: SpillHooks) {
    this.#hooks = hooks;
  }

  /** Calls `run` for each operation that `resumed` does not count as done. The answers of the others are null. */
  apply(
    entry: Entry,
    operations: readonly DecodedOperation[],
    resumed: EntryProgress | undefined,
    run: (operation: DecodedOperation) => Reply,
  ): readonly Reply[] {
    reportApplied(entry.command.length);
    warmUp(operations.length);
    this.#entry = entry;
    return operations.map((operation, index) => {
      if (resumed && index < resumed.place) return null;
      this.operationIndex = index;
      this.#done = 0;
      this.#doneBeforeCrash = index === resumed?.place ? resumed.done : 0;
      // The WATCH check passed before the crash, but the transaction itself may have changed the watched keys since.
      const isResumed = this.#doneBeforeCrash > 0 && operation.code === OPERATIONS.transaction.code;
      return run(isResumed ? withoutGuards(operation) : operation);
    });
  }

  run(operation: DecodedOperation, perform: (operation: DecodedOperation) => Reply): Reply {
    let reply: Reply = null;
    if (this.#done >= this.#doneBeforeCrash) {
      this.checkpoint();
      reply = perform(operation);
    }
    this.#done++;
    return reply;
  }

  checkpoint(): void {
    if (!this.#hooks.isFull()) return;
    const { epoch, index } = this.#entry;
    this.#hooks.spill({ epoch, index, place: this.operationIndex, done: this.#done });
  }
}

/** An entry that can't be decoded is answered with an error, and changes nothing. */
export function decodedOrError(command: Uint8Array): ReturnType<typeof decodeEntry> | ReplyError {
  try {
    return decodeEntry(command);
  } catch (error) {
    if (error instanceof KvStoreError && error.code === "corrupt") return new ReplyError(`ERR ${error.message}`);
    throw error;
  }
}
