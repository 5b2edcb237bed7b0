/** A scenario of `coracle drill` without a fault: one node gets the largest and slowest valid requests. */
import { heavyVerdict } from "@coracle/drill";
import { BlockchainError } from "../errors.ts";
import { HEAVY_CALLS, type HeavyFigures } from "./heavy-requests.ts";
import { CONTAINER } from "./nodes.ts";
import type { FaultStep } from "./scenario.ts";

export const heavy: FaultStep = async ({ context, nodes, node: chosen }) => {
  // Webservers have the least memory.
  const node = nodes.find(({ name }) => name.startsWith("webserver")) ?? chosen;
  const seen: HeavyFigures[] = [];
  const send = async (name: string): Promise<void> => {
    const { code, output } = await context.exec(node.name, CONTAINER, ["blockchain", "heavy-request", name]);
    if (code !== 0) throw new BlockchainError("refused", output.trim());
    seen.push(JSON.parse(output) as HeavyFigures);
  };
  const requests = Object.keys(HEAVY_CALLS).map((name) => ({ name, send: () => send(name) }));
  const { facts, broken } = await heavyVerdict(context, requests);
  const highest = (figure: keyof HeavyFigures): number => Math.max(0, ...seen.map((each) => each[figure]));
  const figures = seen.length > 0 && {
    "longest silence": `${Math.round(highest("silenceMs"))} ms`,
    "peak memory": `${Math.round(highest("memoryBytes") / 2 ** 20)} MiB`,
  };
  return { facts: { node: node.name, ...facts, ...figures }, broken };
};
