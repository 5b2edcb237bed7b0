/** Ends a watch when its caller loses read permission for its keys. etcd checks only when a watch begins. */
import type { Kv, Watcher, WatchOptions, WatchSink } from "../kv/types.ts";
import { Refused } from "../refused.ts";
import type { CallerGuard } from "./guard.ts";

interface GuardedWatch {
  readonly guard: CallerGuard;
  readonly range: Pick<WatchOptions, "key" | "rangeEnd">;
  readonly end: (why: Refused) => void;
}

export class GuardedWatches {
  readonly #all = new Set<GuardedWatch>();

  add(options: WatchOptions, sink: WatchSink, guard: CallerGuard, watch: Kv["watch"]): Watcher {
    const watcher = watch(options, {
      events: (events, revision) => sink.events(events, revision),
      manyEvents: sink.manyEvents,
      compacted: (revision) => {
        this.#all.delete(guarded);
        sink.compacted(revision);
      },
      refused: (error) => {
        this.#all.delete(guarded);
        sink.refused?.(error);
      },
    });
    const cancel = (): void => {
      this.#all.delete(guarded);
      watcher.cancel();
    };
    const guarded: GuardedWatch = {
      guard,
      range: options,
      end: (why) => {
        cancel();
        sink.refused?.(why.toError());
      },
    };
    this.#all.add(guarded);
    return { ...watcher, cancel };
  }

  /** Call this after each change of rights, before watches are told of anything that follows it in the log. */
  check(): void {
    for (const { guard, range, end } of this.#all) {
      try {
        guard.ongoingAccess.read(range.key, range.rangeEnd);
      } catch (error) {
        if (!(error instanceof Refused)) throw error;
        end(error);
      }
    }
  }
}
