/** Measures test files for `.ci/run`, and starts the longest first. */
import { appendFileSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { BaseSequencer, type Reporter, type TestModule, type TestSpecification } from "vitest/node";

const MAX_FAILURE_CHARACTERS = 700;

/** The title of the file's first failed test, the line at which it has failed, and the start of its error. */
function firstFailureOf(module: TestModule): string | undefined {
  const [test] = module.children.allTests("failed");
  const [error] = test?.result().errors ?? [module, ...module.children.allSuites()].flatMap((each) => each.errors());
  if (!error) return undefined;
  const line = error.stacks?.find(({ file }) => file === module.moduleId)?.line;
  const place = `${test?.name ?? "outside its tests"}${line ? `, line ${line}` : ""}`;
  return stripVTControlCharacters(`${place}: ${error.message}\n${error.diff ?? ""}`)
    .replace(/\s+/g, " ")
    .slice(0, MAX_FAILURE_CHARACTERS);
}

/**
 * Appends a line of JSON when a test file starts, and one when it ends: its path, how long it took, and whether it has
 * passed. The last line of a file counts.
 */
export function resultsReporter(file: string): Reporter {
  const append = (module: TestModule, result: { seconds: number; hasPassed: boolean; failure?: string }): void =>
    appendFileSync(file, `${JSON.stringify([relative(module.project.config.root, module.moduleId), result])}\n`);
  return {
    onTestModuleQueued: (module) => append(module, { seconds: 0, hasPassed: false, failure: "It has not ended." }),
    onTestModuleEnd(module) {
      const { prepareDuration, setupDuration, collectDuration, duration } = module.diagnostic();
      const seconds = (prepareDuration + setupDuration + collectDuration + duration) / 1000;
      append(module, { seconds, hasPassed: module.ok(), failure: firstFailureOf(module) });
    },
  };
}

/**
 * An EVM reserves so much memory that V8 collects the whole heap for every second one. So their tests go first in a
 * shared process, while its heap is small.
 */
const CREATES_EVMS = /\/(?:packages\/evm|systems\/mezo|systems\/mojave)\/test\//;

/** A long file that starts last would leave the other workers idle. */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const { root } = this.ctx.config;
    const recorded: Record<string, number> = JSON.parse(readFileSync(join(root, ".ci/durations.json"), "utf8")).files;
    const secondsOf = ({ moduleId }: TestSpecification): number => recorded[relative(root, moduleId)] ?? 0;
    const groupOf = ({ project }: TestSpecification): number => project.config.sequence.groupOrder;
    // A process is used again only by the next file of the same project, so those that share one stay together.
    const sharedAs = ({ project }: TestSpecification): string => (project.config.isolate ? "" : project.name);
    const evmsOf = ({ project, moduleId }: TestSpecification): number =>
      Number(!project.config.isolate && CREATES_EVMS.test(moduleId));
    return (await super.sort(files)).sort(
      (a, b) =>
        groupOf(a) - groupOf(b) ||
        sharedAs(a).localeCompare(sharedAs(b)) ||
        secondsOf(b) - secondsOf(a) ||
        evmsOf(b) - evmsOf(a),
    );
  }
}
