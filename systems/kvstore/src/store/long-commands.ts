/**
 * Remembers the commands that were given up halfway on the main thread (meter.ts), so that their next calls go straight
 * to a worker thread. Now and then a call is attempted again, since the data may have shrunk, or be cached by now.
 *
 * This decides only which thread runs a command. So a collision of two ids does no harm.
 */
import { hashOf } from "./encoding/key-hash.ts";

/** An attempt that ended sooner has wasted nothing to speak of. */
const MIN_WASTED_STEPS = 2000;
/** The number of calls that skip the attempt doubles up to this. It also bounds the slow calls after data has shrunk. */
const MAX_SKIPPED = 16;
const MAX_COMMANDS = 256;

type Args = readonly Uint8Array[];

export class LongCommands {
  /** The oldest first. */
  readonly #known = new Map<string, { readonly skipped: number; left: number }>();

  /** Whether this call should not be attempted. If it is, tell `attempted` how it ended. */
  skips(name: string | number, args: Args): boolean {
    const known = this.#known.size > 0 ? this.#known.get(idOf(name, args)) : undefined;
    return known !== undefined && known.left-- > 0;
  }

  /** `wastedSteps` is 0 for an attempt that has succeeded. */
  attempted(name: string | number, args: Args, wastedSteps: number): void {
    const isWasted = wastedSteps >= MIN_WASTED_STEPS;
    if (!isWasted && this.#known.size === 0) return;
    const id = idOf(name, args);
    const skipped = Math.min(MAX_SKIPPED, 2 * (this.#known.get(id)?.skipped ?? 1));
    this.#known.delete(id);
    if (isWasted) this.#known.set(id, { skipped, left: skipped });
    if (this.#known.size > MAX_COMMANDS) this.#known.delete(this.#known.keys().next().value as string);
  }
}

const idOf = (name: string | number, args: Args): string =>
  `${name} ${args.reduce((id, arg) => (Math.imul(id, 31) + hashOf(arg)) | 0, 0)}`;
