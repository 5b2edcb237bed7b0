/** Uses of released types. `npm run check` compiles this file: add to it, but never adapt it to a change of a type. */
import {
  type Access,
  crashPod,
  type DrillOptions,
  type DrillPlugin,
  faults,
  type Member,
  type Scenario,
  type ScenarioContext,
  type ScenarioPlugin,
  type ScenarioSite,
  type Site,
} from "@coracle/drill";
import type { Pod } from "kubernetes-types/core/v1.js";

// As of commit de9a2957.

export const repeated = (inner: Scenario): Scenario => ({
  summary: inner.summary,
  run: (site: ScenarioSite) =>
    inner.run(site, undefined).then((first) => (first.skipped ? first : inner.run(site, undefined))),
});

export async function withOwnSite(scenario: Scenario, parts: Omit<ScenarioSite, "say" | "log">, pod: Pod) {
  const site: ScenarioSite = { ...parts, say: (line) => console.log(line) };
  await crashPod(site, pod);
  return scenario.run(site, undefined);
}

export const processOf = (plugin: DrillPlugin, access: Access, member: Member): Promise<number | undefined> =>
  plugin.processId(access, member);

export const processIn = ({ plugin }: DrillOptions, access: Access, member: Member) => plugin.processId(access, member);

export const beginAndEnd = async (plugin: ScenarioPlugin, site: ScenarioSite) =>
  plugin.end?.(site, await plugin.begin?.(site));

export async function kill(ground: Site & { access: Access }, plugin: DrillPlugin, leader: Member, pod: Pod) {
  const injection = await faults.kill.inject({ ground, plugin, leader, pod, holdMs: 1, waitFor: async () => {} });
  return injection.as ?? "kill";
}

// As of release 0.1.0.

export const plugins = (rest: Omit<DrillPlugin, "processId">): DrillPlugin[] => [
  rest,
  { ...rest, processId: async (_, member) => member.port },
  // @ts-expect-error: a plug-in's own function is still checked.
  { ...rest, processId: async () => "seven" },
];

export const logging = (step: (context: ScenarioContext) => void): Scenario => ({
  summary: "logs",
  async run(context) {
    context.log("begun");
    step(context);
    step({ ...context, holdMs: 1 });
    // @ts-expect-error: a scenario's context is still checked.
    context.log(7);
    return { facts: {}, broken: [] };
  },
});
