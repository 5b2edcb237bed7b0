/** Failovers under hard conditions, on the embedded cluster. A correct service loses nothing in any of them. */
import { nameOf } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import { requireCopies } from "../storage/copies.ts";
import { requireEmbeddedCluster } from "./fault-objects.ts";
import {
  awaitBriefly,
  chooseFollower,
  cutPower,
  deleteDisk,
  followersOf,
  type Heal,
  healOnError,
  inject,
  otherwise,
  rebootPods,
  sleep,
} from "./steps.ts";
import type { Fault, FaultInput } from "./types.ts";

/** How long a deposed leader stays cut off after it has woken up. */
const AWAKE_MS = 1000;
/** Long enough for writes that the follower misses, and too short for the service to notice that it does. */
const SHORT_CUT_MS = 400;
/** How long only the follower that is behind may take a Lease. */
const HEAD_START_MS = 5000;
/** Draws an election out, without making it miss the usual timeouts. */
const SLOW_SYNC_MS = 100;
/** Covers the moments between the arming of a power loss and its end. */
const STRIKE_MS = 2000;

/** Resolves with whether a new term has begun within that time. */
const awaitTerm = (input: FaultInput, limitMs: number): Promise<boolean> =>
  awaitBriefly(input, "an election", () => input.newLeaders().length > 0, limitMs);

/** Does nothing to a service that has no Lease. */
const refuseLeaseWrites = (input: FaultInput, pods: readonly Pod[]): Promise<Heal> =>
  inject(input, "api-error", pods, { code: 503, verbs: ["update", "patch"], resources: ["leases"] }).catch(otherwise());

/** A liveness probe may restart a frozen leader, which then leads again. The fault has shown nothing in that case. */
function failoverFindings({ newLeaders, leader }: FaultInput, fault: string) {
  const [successor = leader.name] = newLeaders();
  return successor === leader.name ? { untried: `a failover under ${fault}` } : {};
}

/** A leader that is only cut off steps down in time, and one that is only frozen hears of its successor as it wakes up. */
const pausePartition: Fault = {
  endsTerm: true,
  minReplicas: 2,
  summary: "the leader frozen until another leads, and woken up while it is cut off (embedded cluster only)",
  async inject(input) {
    const reconnect = await inject(input, "partition", [input.pod]);
    const thaw = await healOnError(reconnect, () => inject(input, "pause", [input.pod]));
    const wakeUp = async (): Promise<void> => {
      input.burst?.(AWAKE_MS);
      await thaw();
      // On a slow machine these writes take long. A leader that slept through them would find its lease over.
      await Promise.all([sleep(input, AWAKE_MS), input.newLeaders().length > 0 && input.awaitWrites?.()]);
    };
    return {
      how: `${input.leader.name} cut off and frozen, later woken up while still cut off`,
      awaitsWrites: true,
      heal: () => wakeUp().finally(reconnect),
      findings: () => failoverFindings(input, "pause-partition"),
    };
  },
};

/** The first cut is short, so that the follower still counts as a copy. The second lets the service adapt to it. */
const cutLink: Fault = {
  endsTerm: true,
  minReplicas: 3,
  summary: "the link between the leader and one follower cut, and then the leader frozen (embedded cluster only)",
  async inject(input) {
    const behind = chooseFollower(input);
    const others = followersOf(input).filter((pod) => nameOf(pod) !== nameOf(behind));
    const cutMs = (input.repetition ?? 0) % 2 === 0 ? SHORT_CUT_MS : input.holdMs;
    // The link stays cut to the end, or it would deliver what the follower has missed.
    const reconnect = await inject(input, "partition", [input.pod], { from: [nameOf(behind)] });
    return healOnError(reconnect, async () => {
      input.burst?.(cutMs + SHORT_CUT_MS);
      await sleep(input, cutMs);
      input.markStart?.();
      const thaw = await inject(input, "pause", [input.pod]);
      await healOnError(thaw, async () => {
        const admit = await refuseLeaseWrites(input, others);
        await awaitTerm(input, HEAD_START_MS).finally(admit);
      });
      return {
        how: `the link between ${input.leader.name} and ${nameOf(behind)} cut, and SIGSTOP in ${input.leader.name} ${cutMs / 1000} s later`,
        heal: () => thaw().finally(reconnect),
        findings: () => failoverFindings(input, "cut-link"),
      };
    });
  },
};

/** Winner and voters must remember their term and vote, and the former leader competes with them. */
const electionCrash: Fault = {
  // It waits for the election itself, and any member may win the next one.
  endsTerm: false,
  minReplicas: 2,
  summary: "the leader cut off, and all others killed as one of them wins the election (embedded cluster only)",
  async inject(input) {
    await requireEmbeddedCluster(input.context);
    const followers = followersOf(input);
    const speedUp = await inject(input, "fsync-delay", followers, { delayMs: SLOW_SYNC_MS }).catch(otherwise());
    const crash = async (): Promise<boolean | undefined> => {
      if (!(await awaitTerm(input, input.failoverTimeoutMs ?? input.timeoutMs))) return undefined;
      const isInTime = !input.hasSuccessorWritten?.();
      await rebootPods(input, followersOf(input));
      return isInTime;
    };
    const cutAndCrash = async (): Promise<boolean | undefined> => {
      input.markStart?.();
      const freeze = () => inject(input, "pause", [input.pod]);
      const bringBack = await inject(input, "partition", [input.pod], { reset: true }).catch(otherwise(freeze));
      return crash().finally(bringBack);
    };
    const isInTime = await cutAndCrash().finally(speedUp);
    const killed = `${followers.map(nameOf).join(", ")} killed when ${input.newLeaders()[0]} had won`;
    return {
      how: `${input.leader.name} cut off, and ${isInTime === undefined ? "nobody elected" : killed}`,
      findings: () => (isInTime ? {} : { untried: "a crash before a new leader's first write" }),
    };
  },
};

/**
 * What a correct service survives: each acknowledged write is synced to two disks or more, whether by a majority or by
 * an in-sync set, so all may lose power and one disk may be gone. With two members, or with a second disk gone, a
 * majority is lost, or a write may have had no other copy.
 *
 * The leader's syncs go on to the end, so it acknowledges whatever the others confirm. With `allowWipe`, its disk is
 * then deleted, and the empty member takes part in the election. Otherwise it stays frozen until the others have
 * acknowledged writes without it, which makes their history the one that counts.
 */
const powerLossFailover: Fault = {
  endsTerm: true,
  isSlow: true,
  mayWipe: true,
  minReplicas: 3,
  summary: "all followers lose power, and must go on without the leader's disk (embedded cluster only)",
  async inject(input) {
    const { context, plugin, leader } = input;
    await requireEmbeddedCluster(context);
    if (plugin.allowWipe) await requireCopies({ ...context, ...input }, input.pod);
    const followers = followersOf(input);
    const outage = `${followers.map(nameOf).join(", ")} lost power`;
    let admit: Heal | undefined;
    let mayWipe = false;
    const beforeStrike = async (): Promise<void> => {
      await input.awaitWrites?.();
      // This fixes an in-sync set. Otherwise the leader could drop the followers from it, and hold the only copy.
      admit = await refuseLeaseWrites(input, [input.pod, ...followers]);
      mayWipe = plugin.allowWipe === true && (await isSettled(input));
      input.burst?.(STRIKE_MS);
    };
    const thaw = await cutPower(input, followers, input.holdMs, beforeStrike)
      .then(() => inject(input, "pause", [input.pod]))
      .finally(() => admit?.());
    if (!mayWipe)
      return {
        how: `${outage}, and SIGSTOP in ${leader.name} until they go on without it`,
        heal: thaw,
        findings: () => failoverFindings(input, "power-loss-failover"),
      };
    await deleteDisk(input, input.pod).finally(thaw);
    return { how: `${outage}, and ${leader.name} its disk`, findings: () => ({ includes: ["wipe"] }) };
  },
};

const isSettled = ({ plugin, context, pods }: FaultInput): Promise<boolean> =>
  plugin.unsettled(context.access, pods().length).then(
    (reason) => reason === undefined,
    () => false,
  );

export const failoverFaults = {
  "pause-partition": pausePartition,
  "cut-link": cutLink,
  "election-crash": electionCrash,
  "power-loss-failover": powerLossFailover,
};
