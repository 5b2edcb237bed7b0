/** A scenario of `coracle drill` without a fault: one node gets the largest and slowest valid requests. */
import { heavyVerdict } from "@coracle/drill";
import { BlockchainError } from "../errors.ts";
import { ownName } from "../names.ts";
import { HEAVY_CALLS, type HeavyFigures } from "./heavy-requests.ts";
import { CONTAINER } from "./nodes.ts";
import type { FaultStep } from "./scenario.ts";

export const heavy: FaultStep = async ({ context, nodes, node: chosen }) => {
  // Webservers have the least memory.
  const node = nodes.find(({ name }) => name.startsWith(ownName(context, "webserver"))) ?? chosen;
  const silencesMs: number[] = [];
  const send = async (name: string): Promise<void> => {
    const { code, output } = await context.exec(node.name, CONTAINER, ["blockchain", "heavy-request", name]);
    if (code !== 0) throw new BlockchainError("refused", output.trim());
    silencesMs.push((JSON.parse(output) as HeavyFigures).silenceMs);
  };
  const requests = Object.keys(HEAVY_CALLS).map((name) => ({ name, send: () => send(name) }));
  const { facts, broken } = await heavyVerdict(context, requests);
  const silence = silencesMs.length > 0 && { "longest silence": `${Math.round(Math.max(...silencesMs))} ms` };
  return { facts: { node: node.name, ...facts, ...silence }, broken };
};
