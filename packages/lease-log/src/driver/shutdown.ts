/**
 * Graceful shutdown of a member: a primary hands over, and then the member waits to be removed from the in-sync set.
 * Both waits are short, because all members may be stopping at once, and then there is no successor.
 */
import { inRolloutOrder } from "@coracle/base";
import type { HandoverHooks } from "../guard-types.ts";
import type { LogClock } from "../options.ts";
import type { LogStatus } from "../types.ts";

/** How long to wait for the handover, and then for the removal of the stopping replica from the in-sync set. */
const LEAVE_MS = 1000;
/** A replica that is further behind might not catch up within `LEAVE_MS`. In `sync`, a handover waits for all anyway. */
const MAX_LAG_MS = 250;

export interface LeavingMember {
  readonly hooks?: HandoverHooks | undefined;
  status(): LogStatus;
  isLeading(): boolean;
  /** Whether no primary counts on this node any more. */
  hasLeftInSyncSet(): boolean;
  isConnected(peer: string): boolean;
  handOver(to: string, withinMs: number): Promise<void>;
  /** Tells the others that this node will be gone. */
  announce(): void;
  stepDown(): Promise<void>;
}

export async function leaveGroup(node: LeavingMember, clock: LogClock, stepMs: number): Promise<string | undefined> {
  const { hooks } = node;
  const leave = () => resign(node, clock);
  const [to] = successorsWhenStopping(node.status());
  const problem = await (hooks && to !== undefined ? hooks.around(leave, to) : leave());
  const deadline = clock.now() + LEAVE_MS;
  const isConnected = () => node.isConnected(node.status().primary ?? "");
  while (!node.hasLeftInSyncSet() && isConnected() && clock.now() < deadline)
    await new Promise<void>((resolve) => void clock.after(stepMs, resolve));
  await hooks?.drain();
  return problem;
}

async function resign(node: LeavingMember, clock: LogClock): Promise<string | undefined> {
  const problem = node.isLeading() ? await handOver(node, clock) : undefined;
  node.announce();
  if (node.isLeading()) await node.stepDown();
  return problem;
}

/**
 * Hands over to the best successor, or to the next one if that one refuses, for example because it is
 * leaving, too. Resolves with the last problem.
 */
async function handOver(node: LeavingMember, clock: LogClock): Promise<string | undefined> {
  const deadline = clock.now() + LEAVE_MS;
  let problem: string | undefined;
  for (const id of successorsWhenStopping(node.status())) {
    const leftMs = deadline - clock.now();
    if (leftMs <= 0 || !node.isLeading()) break;
    problem = await node.handOver(id, leftMs).then(
      () => undefined,
      (error: unknown) => String(error),
    );
    if (problem === undefined) return undefined;
  }
  return problem;
}

/** A stop may be part of a rollout, so of the replicas that keep up, those that it has replaced come first. */
export function successorsWhenStopping(
  status: Pick<LogStatus, "id" | "mode" | "replicas" | "inSync" | "slowMembers">,
): readonly string[] {
  const all = successors(status);
  const isSlow = (id: string) => status.slowMembers?.some((slow) => slow.id === id);
  const fit = all
    .filter(({ id, lagMs, isFull }) => (status.mode === "sync" || lagMs <= MAX_LAG_MS) && !isFull && !isSlow(id))
    .map(({ id }) => id);
  return [...new Set([...inRolloutOrder(status.id, fit), ...all.map(({ id }) => id)])];
}

/** The connected in-sync replicas, the one that holds the most first, and slow ones last. */
export function successors({
  replicas,
  inSync,
  slowMembers = [],
}: Pick<LogStatus, "replicas" | "inSync" | "slowMembers">): LogStatus["replicas"] {
  const rank = (id: string) => Number(slowMembers.some((slow) => slow.id === id));
  return replicas
    .filter((replica) => replica.state === "streaming" && inSync.includes(replica.id))
    .sort((a, b) => rank(a.id) - rank(b.id) || b.durableIndex - a.durableIndex);
}
