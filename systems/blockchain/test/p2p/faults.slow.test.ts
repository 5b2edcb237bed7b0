/**
 * Nodes are stopped, restored from snapshots and cut off at random while they mine and download. Afterwards all must
 * agree and be ready.
 */
import { until } from "@coracle/testing";
import { expect, it } from "vitest";
import { readiness } from "../../src/node/health.ts";
import { Random } from "../chain/support/random.ts";
import { extend } from "./support/blocks.ts";
import { fastClock, provideTestNodes, settle, type TestNode } from "./support/node.ts";

const HOSTS = ["10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4"];
const { clock, timing } = fastClock(30);

const nodes = provideTestNodes();

it.each([1, 2, 3])("nodes converge without bans after random restarts and partitions (seed %i)", async (seed) => {
  const random = new Random(seed);
  const dials = ({ host }: Pick<TestNode, "host">): string[] => HOSTS.filter((other) => other !== host);
  const running: TestNode[] = [];
  for (const host of HOSTS) running.push(await nodes.add(dials({ host }), { timing, clock }));
  await extend(running[0]!.chain, 30);

  const restart = async (at: number): Promise<void> => {
    running[at] = await nodes.restart(running[at]!, dials(running[at]!), { timing, clock });
  };
  const cut = async (): Promise<void> => {
    const [first, ...others] = random.shuffled(HOSTS);
    nodes.net.partition([first!], others);
  };
  const faults = [restart, restart, cut, async () => nodes.net.heal()];
  for (let i = 0; i < 10; i++) {
    await random.pick(faults)(random.below(running.length));
    await extend(random.pick(running).chain, random.below(12));
  }
  nodes.net.heal();
  await settle(running);
  const areReady = () => running.every(({ chain, network }) => readiness(chain, network)() === undefined);
  await until(areReady, "all ready");
  expect(running.flatMap(({ network }) => network.bans())).toEqual([]);
  expect(nodes.punishments).toEqual([]);
});
