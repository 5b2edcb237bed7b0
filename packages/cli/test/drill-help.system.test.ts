import { faultNames, isScenarioPlugin } from "@coracle/drill";
import { expect, it } from "vitest";
import { commands } from "../src/commands/commands.ts";
import { drillPluginOf } from "../src/deployment/drill-plugin.ts";
import { findSystem } from "../src/deployment/systems.ts";

const drill = commands.find(({ usage }) => usage.startsWith("drill "));
const description = drill?.options?.find(({ flags }) => flags.startsWith("--fault"))?.description ?? "";

it("coracle drill --help lists every fault", () => {
  expect(description.match(/[a-z]+(-[a-z]+)*/g)).toEqual(expect.arrayContaining([...faultNames]));
});

it.each(["blockchain", "mezo", "mojave"])("coracle drill --help names the default faults of %s", async (name) => {
  const plugin = await drillPluginOf(await findSystem(name));
  expect(description).toContain(`${name}: ${isScenarioPlugin(plugin) && plugin.usual.join(", ")}`);
});
