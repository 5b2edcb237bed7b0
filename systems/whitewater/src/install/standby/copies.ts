/** A member's part in a standby; see `StandbyCopies` of `@coracle/backup`. */
import type { CommitOrder, InstallJob, StandbyCopies, StandbyCopy } from "@coracle/backup/member";
import { messageOf, WhitewaterError } from "../../errors.ts";
import { memoryLimits } from "../../kv/memory.ts";
import type { Room } from "../../kv/restore-room.ts";
import type { State } from "../../store/state.ts";
import type { Store } from "../../store/types.ts";
import { loadBase } from "./base.ts";
import { OpenCopy, SEALED } from "./copy.ts";
import type { CopyLimits } from "./room.ts";

export interface MemberCopiesParts extends Pick<CopyLimits, "freeBytes"> {
  /** The member's own. */
  readonly store: Pick<Store, "subscribe">;
  room(): Pick<Room, "memory" | "quotaBytes">;
}

export class MemberCopies implements StandbyCopies {
  readonly #limits: CopyLimits;
  /** Saves the promotion from loading the copy again. There is memory for one, so whatever brings another drops it. */
  #sealed: { readonly jobId: string; readonly state: State } | undefined;

  constructor({ store, room, freeBytes }: MemberCopiesParts) {
    const { memory, quotaBytes } = room();
    this.#limits = { memory: memoryLimits(memory), quotaBytes, freeBytes };
    const ignore = (): void => {};
    const restored = (): void => {
      this.#sealed = undefined;
    };
    store.subscribe({ restored, changed: ignore, granted: ignore, renewed: ignore, removed: ignore });
  }

  load(...[context, history]: Parameters<StandbyCopies["load"]>): Promise<void> {
    return loadBase(this.#limits, context, history);
  }

  open(dir: string): Promise<StandbyCopy> {
    this.#sealed = undefined;
    const onSealed = ({ id }: InstallJob, state: State): void => {
      this.#sealed = { jobId: id, state };
    };
    return OpenCopy.open({ ...this.#limits, dir, onSealed });
  }

  /** Undefined if the order is for a staged copy. */
  async takeSealed(order: CommitOrder): Promise<State | undefined> {
    if (!order.copy.digest.startsWith(SEALED)) return undefined;
    if (this.#sealed?.jobId !== order.job.id) await this.#sealAgain(order);
    const state = this.#sealed?.state;
    this.#sealed = undefined;
    if (!state) throw new WhitewaterError("conflict", "the sealed copy was opened again");
    return state;
  }

  async #sealAgain({ job, dir, copy }: CommitOrder): Promise<void> {
    const opened = await this.open(dir).catch((cause: unknown) => {
      throw new WhitewaterError("corrupt", `${dir} can't be loaded: ${messageOf(cause)}`, { cause });
    });
    const { digest } = await opened.seal(job, []);
    if (digest === copy.digest) return;
    this.#sealed = undefined;
    throw new WhitewaterError("corrupt", `${dir} has ${digest}, not ${copy.digest}: replace this member's disk`);
  }
}
