/**
 * A network partition for `coracle drill`: separates half of the nodes from the other half. Both halves continue on
 * branches of their own. After the partition, one of the branches must lose.
 */
import { cutOff, DrillError, onlyEachOtherPolicy, type ScenarioContext } from "@coracle/drill";
import { type DrillNode, isAnswer, nodesOf } from "./nodes.ts";
import type { FaultStep, StepFindings } from "./scenario.ts";

type Side = readonly DrillNode[];

interface PeerInfo {
  readonly addr: string;
  readonly pingwait?: number;
}

/** A node keeps a silent peer for a minute, so a peer counts as cut off once a ping is unanswered this long. */
const SILENT_SECONDS = 2;

/** Takes every second node, so that both sides have miners if there are several. */
export const partition: FaultStep = async ({ context, nodes, before }) => {
  const cut = nodes.filter((_, n) => n % 2 === 0);
  const sides = [cut, nodes.filter((node) => !cut.includes(node))] as const;
  const [names, others] = sides.map(namesOf) as [string[], string[]];
  const pods = nodes.map(({ pod }) => pod);
  const heal = await cutOff(context, names, pods, onlyEachOtherPolicy(names));
  try {
    await waitUntilApart(context, sides);
    context.log(`${names.join(", ")} cut off from ${others.join(", ")}`);
    await context.pause(context.holdMs);
    const isForked = await bothMined(context, sides);
    const tips = await Promise.all(sides.map(tipOf));
    const facts = { "at the end of the partition": `blocks ${tips.map(textOf).join(" and ")}` };
    return { facts, afterwards: () => reorganisations(context, before.height, isForked) };
  } finally {
    await heal();
  }
};

/**
 * Waits until the halves no longer hear each other. Some networks never close open connections, and then the drill is
 * impossible.
 */
async function waitUntilApart(context: ScenarioContext, [one, two]: readonly [Side, Side]): Promise<void> {
  const areLinked = async (): Promise<boolean> => (await hears(one, two)) || (await hears(two, one));
  try {
    await context.waitFor("the halves to be apart", async () => !(await areLinked()));
  } catch (error) {
    if (!isNotSettled(error)) throw error;
    throw new DrillError(
      "impossible",
      "NetworkPolicies do not end open connections here: the halves still hear each other",
    );
  }
}

/**
 * Whether a node of the first side hears a peer on the second. Callers check both directions: if a connection goes
 * through a Service, only one end sees the other's address.
 */
async function hears(side: Side, other: Side): Promise<boolean> {
  const addresses = new Set(other.map(({ pod }) => pod.status?.podIP));
  const lists = await Promise.all(side.map((node) => node.ask<readonly PeerInfo[]>("getpeerinfo")));
  await Promise.all(side.map((node) => node.ask<null>("ping")));
  const isHeard = ({ addr, pingwait = 0 }: PeerInfo): boolean =>
    addresses.has(addr.replace(/:\d+$/, "")) && pingwait < SILENT_SECONDS;
  return lists.filter(isAnswer).some((peers) => peers.some(isHeard));
}

const isNotSettled = (error: unknown): boolean => error instanceof DrillError && error.code === "not-settled";

interface Tip {
  readonly height: number;
  readonly hash: string;
}

const namesOf = (side: Side): string[] => side.map(({ name }) => name);

const textOf = (tip: Tip | undefined): string => (tip ? `${tip.height} (${tip.hash.slice(-8)})` : "unknown");

async function tipOf([first]: Side): Promise<Tip | undefined> {
  const hash = await first?.ask<string>("getbestblockhash");
  if (first === undefined || typeof hash !== "string") return undefined;
  const header = await first.ask<{ readonly height: number }>("getblockheader", hash);
  return isAnswer(header) ? { height: header.height, hash } : undefined;
}

/**
 * Waits until neither side knows the other's tip, even longer than the hold time. False if a side finds no block in
 * time.
 */
async function bothMined(context: ScenarioContext, [one, two]: readonly [Side, Side]): Promise<boolean> {
  try {
    await context.waitFor("a block on each side", async () => {
      const [a, b] = [await tipOf(one), await tipOf(two)];
      return a !== undefined && b !== undefined && !(await knows(one, b.hash)) && !(await knows(two, a.hash));
    });
    return true;
  } catch (error) {
    if (!isNotSettled(error)) throw error;
    return false;
  }
}

const knows = async ([first]: Side, hash: string): Promise<boolean> =>
  first !== undefined && isAnswer(await first.ask<object>("getblockheader", hash));

interface Branch {
  readonly height: number;
  readonly branchlen: number;
  readonly status: string;
}

/** Reports how many blocks the nodes gave up in favour of the other branch. */
async function reorganisations(
  context: ScenarioContext,
  agreedHeight: number,
  isForked: boolean,
): Promise<StepFindings> {
  const nodes = await nodesOf(context);
  const depths = await Promise.all(nodes.map((node) => lostBranch(node, agreedHeight)));
  const depth = Math.max(...depths);
  const who = namesOf(nodes.filter((_, n) => depths[n] === depth)).join(", ");
  if (depth > 0) return { facts: { reorganised: `${depth} blocks deep at ${who}` } };
  if (!isForked) return { facts: { reorganised: "nothing: one side found no block" } };
  return { broken: ["both sides had a branch of their own, and no node gave its up"] };
}

async function lostBranch(node: DrillNode, agreedHeight: number): Promise<number> {
  const tips = await node.ask<readonly Branch[]>("getchaintips");
  const lost = isAnswer(tips)
    ? tips.filter(({ status, height }) => status === "valid-fork" && height > agreedHeight)
    : [];
  return Math.max(0, ...lost.map(({ branchlen }) => branchlen));
}
