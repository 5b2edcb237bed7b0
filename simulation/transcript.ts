/** What the commands and pods of one run print. It is read during the run too, for progress and after an interrupt. */

/** Real seconds between two lines of progress. */
const PROGRESS_SECONDS = 30;

export class Transcript {
  readonly seed: number;
  /** The number and the name of the step under way. */
  step: string | undefined;
  readonly #lines: string[] = [];
  #shownAt = process.uptime();

  constructor(seed: number) {
    this.seed = seed;
  }

  get text(): string {
    return this.#lines.join("\n");
  }

  add(wallMs: number, source: string, text: string): void {
    this.#lines.push(text.replace(/^/gm, `${new Date(wallMs).toISOString().slice(11, 23)} ${source}: `));
    if (source !== "step") return;
    this.step = text;
    if (process.uptime() < this.#shownAt + PROGRESS_SECONDS) return;
    this.#shownAt = process.uptime();
    console.error(`  seed ${this.seed} is at step ${text}`);
  }
}
