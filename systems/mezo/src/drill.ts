/**
 * The drill for the chain (`coracle drill mezo`): payments continue while faults are injected.
 *
 * The chain must keep these promises. All validators have the same chain, whatever fails. A final payment stays and
 * happens only once. No key signs two different things for the same height, round and step. Blocks are made while more
 * than two thirds of the validators are up and connected, and after any fault the chain recovers by itself.
 * Every transfer over the bridge ends once, and the contract's coins cover the chain's.
 */
import type { ScenarioPlugin } from "@coracle/drill";
import { judgeAll } from "./drill/check.ts";
import { heavy } from "./drill/heavy.ts";
import { apiAway, clock, diskFull, pause } from "./drill/injected.ts";
import { type Observation, observe } from "./drill/observation.ts";
import { crash, crashWriting, deleteOne, killAll, killOne, wipe } from "./drill/pods.ts";
import { halves, minority, tooFew } from "./drill/quorum.ts";
import { restart, sidecarAway } from "./drill/rollouts.ts";
import { scenario } from "./drill/scenario.ts";
import { PORTS } from "./drill/validators.ts";

const HERE = "(embedded cluster only)";

export const drill: ScenarioPlugin<Observation> = {
  usual: ["kill", "halves", "outage", "wipe"],
  ports: PORTS,
  scenarios: {
    kill: scenario("one validator killed", killOne),
    delete: scenario("one validator deleted within its grace", deleteOne),
    pause: scenario(`one validator stopped by SIGSTOP, and let go on ${HERE}`, pause),
    crash: scenario(`one validator's process killed: it starts again on the same disk ${HERE}`, crash),
    "crash-writing": scenario(`the same while it writes to a slow disk ${HERE}`, crashWriting),
    outage: scenario("all validators killed at once", killAll),
    wipe: scenario("one validator's disk wiped: it watches before it signs", wipe),
    partition: scenario("less than a third cut off: the others go on", minority),
    halves: scenario("the validators split so that neither side has two thirds: nobody decides", halves),
    "too-few": scenario("validators gone until two thirds are missing, then one comes back", tooFew),
    heavy: scenario("the largest and slowest legal requests: no pod restarts", heavy),
    restart: scenario("every validator restarted, one after the other", restart),
    "sidecar-away": scenario("the Ethereum sidecar gone", sidecarAway),
    "api-away": scenario(`the API server answers 503 to everybody ${HERE}`, apiAway),
    "clock-forward": scenario(`one validator's clock an hour ahead ${HERE}`, clock("clock-forward")),
    "clock-back": scenario(`one validator's clock an hour behind ${HERE}`, clock("clock-back")),
    "disk-full": scenario(`no room on one validator's disk: it signs nothing ${HERE}`, diskFull),
  },
  begin: observe,
  end: (site, watch) => judgeAll(site, watch).finally(() => watch.stop()),
};
