/** `npm run simulate`: searches seeds for a fault, shortens its steps, or plays them again. See README.md. */
import { mkdirSync, writeFileSync } from "node:fs";
import { constants } from "node:os";
import { join } from "node:path";
import { messageOf } from "@coracle/base";
import { Command, InvalidArgumentError, Option } from "commander";
import { FAULTS } from "../bench/lifetime/steps/life.ts";
import { checkSequence } from "../bench/lifetime/steps/sequence.ts";
import { storeNamed } from "../bench/lifetime/steps/stores.ts";
import { bundlePrograms } from "./bundle.ts";
import { STEPS_HELP } from "./help.ts";
import { MUTANTS } from "./mutants.ts";
import type { Order, Result } from "./operator.ts";
import { Pairs } from "./pairs.ts";
import { shrink } from "./shrink.ts";
import { Transcript } from "./transcript.ts";
import { openWorld } from "./world.ts";

const FOUND = 1;
const WRONG_CALL = 2;

function count(text: string): number {
  if (/^\d+(\.\d+)?$/.test(text)) return Number(text);
  throw new InvalidArgumentError("It must be a number, 0 or more.");
}

const command = new Command("npm run simulate --")
  .description("Runs a store, its archive and an operator on a simulated clock, disk, network and cluster.")
  .addOption(new Option("--system <name>", "the store").choices(["whitewater", "kvstore"]).default("whitewater"))
  .addOption(new Option("--mutant <name>", "put this bug back, in its own store").choices(Object.keys(MUTANTS)))
  .option("--minutes <number>", "begin new seeds for this long (default: run only --seeds)", count)
  .option("--seed <number>", "the first seed (default: a random one)", count)
  .option("--seeds <number>", "run at least so many", count, 1)
  .option("--steps <number>", "how many steps each seed draws", count, 20)
  .option("--play <steps>", "these steps instead, as a run has printed them")
  .option("--no-shrink", "don't look for fewer steps that show a fault")
  .option("--keep-going", "go on with the next seed after a fault")
  .addHelpText("after", STEPS_HELP)
  .exitOverride(({ exitCode }) => process.exit(exitCode && WRONG_CALL))
  .parse();
const options = command.opts<{
  system: string;
  mutant?: string;
  minutes?: number;
  seed?: number;
  seeds: number;
  steps: number;
  play?: string;
  shrink: boolean;
  keepGoing?: true;
}>();

const system = MUTANTS[options.mutant ?? ""]?.system ?? options.system;
if (system !== options.system && command.getOptionValueSource("system") === "cli")
  command.error(`The mutant ${options.mutant} is a bug of ${system}. Leave out --system.`);
try {
  if (options.play !== undefined) checkSequence(storeNamed(system), options.play);
} catch (error) {
  command.error(`--play: ${messageOf(error)}`);
}
const subject = options.mutant ? `--mutant ${options.mutant}` : `--system ${system}`;
const root = process.cwd();
const out = join(root, "bench/out");
const firstSeed = options.seed ?? Math.floor(Math.random() * 2 ** 31);
const run = await openWorld(root, await bundlePrograms(root, options.mutant));
let running: Transcript | undefined;
for (const signal of ["SIGINT", "SIGTERM"] as const)
  process.on(signal, () => {
    if (running) {
      console.log(`Seed ${running.seed} was interrupted ${running.step ? `in step ${running.step}` : "at its start"}.`);
      save(running.seed, running.text);
    }
    process.exit(128 + constants.signals[signal]);
  });
const cpuSeconds = () => (process.cpuUsage().user + process.cpuUsage().system) / 1e6;

async function play(seed: number, steps = options.play ?? "") {
  const order: Order = { system, seed, steps: options.steps, play: steps };
  running = new Transcript(seed);
  const { stdout, stderr, crashes, ...rest } = await run(seed, ["operator", JSON.stringify(order)], running);
  if (stdout === "") {
    console.error(`Seed ${seed} could not be played.\n${stderr}`);
    process.exit(WRONG_CALL);
  }
  const { played, faults, spared, names } = JSON.parse(stdout) as Result;
  const unplayable = options.play !== undefined && faults.find(({ kind }) => kind === "input");
  if (unplayable) {
    console.error(`Step ${played.length}, ${played.at(-1)}, can't be played. ${unplayable.text}`);
    process.exit(WRONG_CALL);
  }
  for (const number of options.play === undefined ? [] : spared)
    console.error(`Step ${number}, ${played[number - 1]}, has ended before its mishap. Other seeds have other timing.`);
  const findings = [
    ...crashes.map((text) => `A process has crashed.\n${text}`),
    ...faults.map(({ kind, text }) => `After step ${played.length}, ${FAULTS[kind]}.\n${text}`),
  ];
  return { ...rest, transcript: running.text, played, names, finding: findings[0] };
}

/** What two runs with the same fault have in common. */
const kindOf = (finding = ""): string => finding.replace(/\b[\w:.-]*\d[\w:.-]*/g, "").slice(0, 110);

async function explain(seed: number, found: Awaited<ReturnType<typeof play>>): Promise<void> {
  let shortest = found;
  const fails = async (steps: readonly string[]) => {
    const result = await play(seed, steps.join(" "));
    if (kindOf(result.finding) !== kindOf(found.finding)) return undefined;
    console.log(`  It also fails with '${result.played.join(" ")}', trace ${result.trace}.`);
    shortest = result;
    return result.played;
  };
  if (options.shrink && options.play === undefined) await shrink(found.played, fails);
  console.log(
    `\n${shortest.finding}\n\nTo play it again:\n\n    npm run simulate -- ${subject} --seed ${seed} --play '${shortest.played.join(" ")}'\n`,
  );
  save(seed, shortest.transcript);
  process.exitCode = FOUND;
}

/** Returns the file's path. */
function write(name: string, text: string): string {
  const file = join(out, `simulation-${options.mutant ?? system}-${name}`);
  mkdirSync(out, { recursive: true });
  writeFileSync(file, `${text}\n`);
  return file;
}

function save(seed: number, transcript: string): void {
  console.log(`All that commands and pods have printed is in ${write(`${seed}.log`, transcript)}.`);
}

const pairs = new Pairs();
let [steps, report] = [0, ""];
// Also after an interrupt.
process.on("exit", () => report && console.log(report));
if (options.minutes !== undefined) console.error(`Searching from seed ${firstSeed}.`);
for (let seed = firstSeed; seed < firstSeed + options.seeds || process.uptime() < 60 * (options.minutes ?? 0); seed++) {
  const result = await play(seed);
  const { played, names, finding, trace, virtualMs } = result;
  const verdict = finding ? "FAULT" : "no fault";
  console.log(
    `seed ${seed}: ${verdict} in ${played.length} steps and ${Math.round(virtualMs / 1000)} simulated s, trace ${trace}`,
  );
  steps += played.length;
  pairs.add(played);
  // After each seed, so that a search that is interrupted has its report too.
  if (options.minutes !== undefined) {
    const { summary, text } = pairs.report(names);
    const file = write(`${firstSeed}-missing-pairs.txt`, text);
    report = `${steps} steps took ${Math.round(cpuSeconds())} s of CPU time.\n${summary} See ${file}.`;
  }
  if (finding) await explain(seed, result);
  else if (options.minutes === undefined) save(seed, result.transcript);
  if (finding && !options.keepGoing) break;
}

process.exit();
