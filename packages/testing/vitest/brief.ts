/**
 * The reporter of `npm test`. A run that passes fills one screen: its progress, why tests were skipped, and the totals.
 * A test that fails is shown in full, with what it printed.
 */
import { basename } from "node:path";
import type { UserConsoleLog } from "vitest";
import { DefaultReporter, type TestCase, type TestModule, type TestSpecification } from "vitest/node";

const PROGRESS_LINES = 4;
const SIMULATION_REASON = "checks of the simulators themselves run in npm run test:long";

export class BriefReporter extends DefaultReporter {
  #files = 0;
  #ended = 0;
  /** Tests give them with `console.warn("SKIPPED: REASON")`. */
  readonly #reasons = new Set<string>();
  readonly #explainedFiles = new Set<string | undefined>();

  constructor() {
    super({ silent: "passed-only" });
  }

  override onTestRunStart(files: readonly TestSpecification[]): void {
    super.onTestRunStart(files);
    this.#files = files.length;
  }

  override onUserConsoleLog(...[log, state]: Parameters<DefaultReporter["onUserConsoleLog"]>): void {
    for (const [reason] of log.content.matchAll(/(?<=^SKIPPED: ).*/gm)) {
      this.#reasons.add(reason);
      this.#explainedFiles.add(this.#fileOf(log));
    }
    super.onUserConsoleLog(log, state);
  }

  override onTestModuleEnd(file: TestModule): void {
    super.onTestModuleEnd(file);
    this.#ended++;
    // A terminal has Vitest's own live summary.
    if (!this.isTTY && this.#ended % Math.ceil(this.#files / PROGRESS_LINES) === 0)
      this.log(`${this.#ended} of ${this.#files} files done`);
  }

  override onTestRunEnd(...args: Parameters<DefaultReporter["onTestRunEnd"]>): void {
    const reasons = this.#skipReasons(args[0]);
    if (reasons.length > 0)
      this.log(`\nSkipped (CONTRIBUTING.md says where to get programs):\n  ${reasons.join("\n  ")}`);
    super.onTestRunEnd(...args);
  }

  protected override printTestModule(file: TestModule): void {
    if (file.state() === "failed") super.printTestModule(file);
  }

  protected override printTestCase(state: ReturnType<TestModule["state"]>, test: TestCase): void {
    if (test.result().state === "failed") super.printTestCase(state, test);
  }

  #fileOf({ taskId = "" }: UserConsoleLog): string | undefined {
    return this.ctx.state.idMap.get(taskId)?.file.filepath;
  }

  #skipReasons(files: readonly TestModule[]): string[] {
    const skipping = files.filter(
      (file) => file.state() !== "failed" && !file.children.allTests("skipped").next().done,
    );
    const unexplained = skipping.filter(({ moduleId }) => !this.#explainedFiles.has(moduleId));
    const others = unexplained.filter(({ project }) => project.name !== "simulation");
    const names = others.map(({ moduleId }) => basename(moduleId, ".test.ts")).join(", ");
    return [
      ...[...this.#reasons].sort(),
      ...(others.length < unexplained.length ? [SIMULATION_REASON] : []),
      ...(names ? [`this machine lacks a program, a feature of Linux or root's rights for parts of: ${names}`] : []),
    ];
  }
}
