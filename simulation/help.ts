/** What `--help` says about steps. */
import { MISHAPS } from "../bench/lifetime/steps/life.ts";
import { TOPICS } from "../bench/lifetime/steps/swarm.ts";
import { STEPS } from "../bench/lifetime/steps/table.ts";
import { formatUsage, PLACEHOLDERS } from "../bench/lifetime/steps/usage.ts";

const topics = Object.entries(TOPICS).map(([title, { steps }]) => ({ title, steps }));
const others = Object.keys(STEPS).filter((name) => !topics.some(({ steps }) => steps.includes(name)));

function describeStep(name: string): string {
  const { usage, store } = STEPS[name] ?? {};
  return `    ${formatUsage(name, usage)}${store ? ` (${store})` : ""}`;
}

export const STEPS_HELP = [
  "\nSteps, by topic:",
  ...[...topics, { title: "others", steps: others }].flatMap(({ title, steps }) => [
    `  ${title}`,
    ...steps.map(describeStep),
  ]),
  "\nTheir arguments:",
  ...Object.entries(PLACEHOLDERS).map(([name, { meaning }]) => `  ${name.padEnd(8)} ${meaning}`),
  "\nSTEP+STEP lets two overlap. STEP!MISHAP disturbs a command, a move, or the recovery from a loss.",
  `A mishap is ${MISHAPS.join(", ")}, or a step of the weather.`,
].join("\n");
