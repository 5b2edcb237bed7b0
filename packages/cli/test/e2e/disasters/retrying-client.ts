/** An application that nobody has stopped: it tries to write throughout a restore, and gets in at the first chance. */
import { poll } from "@coracle/testing";
import { type Site, TIMEOUT_MS, trace } from "./site.ts";

/** A failed attempt may leave something behind, so each has a word of its own. */
let attempts = 0;

export class RetryingClient {
  readonly #site: Site;
  /** They are not among the site's marks, since no backup need have them at the next disaster. */
  readonly #acknowledged: string[] = [];

  constructor(site: Site) {
    this.#site = site;
  }

  /** Resolves with the result of `restore`, once a write has been acknowledged too. */
  async during<T>(restore: () => Promise<T>): Promise<T> {
    // A chain's write spends coins, and takes longer than the rest of the restore.
    const writesOnce = !(await this.#site.backups()).stores.some(({ hasLog }) => hasLog);
    let state: "running" | "done" | "failed" = "running";
    const isOver = () => state === "failed" || (this.#acknowledged.length > 0 && (writesOnce || state === "done"));
    const writing = poll(() => this.#tryWrite(), isOver, 3 * TIMEOUT_MS);
    const restoring = restore().then((result) => {
      state = "done";
      return result;
    });
    try {
      return (await Promise.all([restoring, writing]))[0];
    } catch (error) {
      state = "failed";
      throw error;
    }
  }

  /** Resolves once every member that answers has all acknowledged writes. */
  async untilAllAreServed(): Promise<void> {
    const marks = this.#acknowledged;
    trace(`the client's acknowledged writes: ${marks}`);
    const lostByMember = async () =>
      (await this.#site.answers(marks)).map((found) => marks.filter((mark) => !found.includes(mark)));
    await poll(lostByMember, (lost) => lost.length > 0 && lost.flat().length === 0, TIMEOUT_MS);
  }

  async #tryWrite(): Promise<void> {
    const site = this.#site;
    const mark = `retried-${attempts++}`;
    try {
      await site.world.subject.write(site, mark);
    } catch {
      // A later step may have failed, such as a withdrawal while the bridge is paused. What was served must stay too.
      if (!(await site.answers([mark])).flat().includes(mark)) return;
    }
    this.#acknowledged.push(mark);
  }
}
