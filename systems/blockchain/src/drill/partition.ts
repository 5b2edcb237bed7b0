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
  const isolated = nodes.filter((_, i) => i % 2 === 0);
  const sides = [isolated, nodes.filter((node) => !isolated.includes(node))] as const;
  const [names, others] = sides.map(namesOf) as [string[], string[]];
  const pods = nodes.map(({ pod }) => pod);
  const heal = await cutOff(context, names, pods, onlyEachOtherPolicy(names));
  try {
    await waitUntilApart(context, sides);
    context.log(`${names.join(", ")} cut off from ${others.join(", ")}`);
    await context.pause(context.holdMs);
    const isForked = await bothMined(context, sides);
    const tips = await Promise.all(sides.map(tipOf));
    const facts = { "at the end of the partition": `blocks ${tips.map(tipText).join(" and ")}` };
    return { facts, afterwards: () => reorganisations(context, before.height, isForked) };
  } finally {
    await heal();
  }
};

/** Waits until the halves are apart. Throws `impossible` if the cluster's network keeps open connections. */
async function waitUntilApart(context: ScenarioContext, [left, right]: readonly [Side, Side]): Promise<void> {
  const areLinked = async (): Promise<boolean> =>
    (await hasLivePeerIn(left, right)) || (await hasLivePeerIn(right, left));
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
 * Whether a node of the first side has a responsive peer on the second. Callers check both directions: if a connection
 * goes through a Service, only one end sees the other's address.
 */
async function hasLivePeerIn(side: Side, other: Side): Promise<boolean> {
  const addresses = new Set(other.map(({ pod }) => pod.status?.podIP));
  const lists = await Promise.all(side.map((node) => node.call<readonly PeerInfo[]>("getpeerinfo")));
  await Promise.all(side.map((node) => node.call<null>("ping")));
  const isLive = ({ addr, pingwait = 0 }: PeerInfo): boolean =>
    addresses.has(addr.replace(/:\d+$/, "")) && pingwait < SILENT_SECONDS;
  return lists.filter(isAnswer).some((peers) => peers.some(isLive));
}

const isNotSettled = (error: unknown): boolean => error instanceof DrillError && error.code === "not-settled";

interface Tip {
  readonly height: number;
  readonly hash: string;
}

const namesOf = (side: Side): string[] => side.map(({ name }) => name);

const tipText = (tip: Tip | undefined): string => (tip ? `${tip.height} (${tip.hash.slice(-8)})` : "unknown");

async function tipOf([first]: Side): Promise<Tip | undefined> {
  const hash = await first?.call<string>("getbestblockhash");
  if (first === undefined || typeof hash !== "string") return undefined;
  const header = await first.call<{ readonly height: number }>("getblockheader", hash);
  return isAnswer(header) ? { height: header.height, hash } : undefined;
}

/** Waits, beyond the hold time, until neither side knows the other's tip. False if a side finds no block. */
async function bothMined(context: ScenarioContext, [left, right]: readonly [Side, Side]): Promise<boolean> {
  try {
    await context.waitFor("a block on each side", async () => {
      const [a, b] = [await tipOf(left), await tipOf(right)];
      return (
        a !== undefined && b !== undefined && !(await hasHeader(left, b.hash)) && !(await hasHeader(right, a.hash))
      );
    });
    return true;
  } catch (error) {
    if (!isNotSettled(error)) throw error;
    return false;
  }
}

const hasHeader = async ([first]: Side, hash: string): Promise<boolean> =>
  first !== undefined && isAnswer(await first.call<object>("getblockheader", hash));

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
  const depths = await Promise.all(nodes.map((node) => staleBranchLength(node, agreedHeight)));
  const depth = Math.max(...depths);
  const deepestNodes = namesOf(nodes.filter((_, i) => depths[i] === depth)).join(", ");
  if (depth > 0) return { facts: { reorganised: `${depth} blocks deep at ${deepestNodes}` } };
  if (!isForked) return { facts: { reorganised: "nothing: one side found no block" }, unchecked: ["reorganisation"] };
  return { broken: ["both sides had a branch of their own, and no node gave its up"] };
}

async function staleBranchLength(node: DrillNode, agreedHeight: number): Promise<number> {
  const tips = await node.call<readonly Branch[]>("getchaintips");
  const staleTips = isAnswer(tips)
    ? tips.filter(({ status, height }) => status === "valid-fork" && height > agreedHeight)
    : [];
  return Math.max(0, ...staleTips.map(({ branchlen }) => branchlen));
}
