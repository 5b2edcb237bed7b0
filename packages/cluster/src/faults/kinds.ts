/** Maps each kind of fault to the function that injects it. `machinery/fault-spec/table.ts` describes the kinds. */
import type { Parameters, ValuesOf } from "../machinery/fault-spec/parameter.ts";
import { type FaultDescription, type FaultKind, faultDescriptions, faultKinds } from "../machinery/fault-spec/table.ts";
import * as api from "./effects/api.ts";
import { corruptFile, restoreOldVolume } from "./effects/damage.ts";
import * as dns from "./effects/dns.ts";
import * as inProcess from "./effects/in-process.ts";
import { partition } from "./effects/partition.ts";
import { cutPower } from "./effects/power-loss.ts";
import { kill, pause, stopNode } from "./effects/processes.ts";
import { cutTail, flipBit } from "./storage/corrupt.ts";
import type { ActiveFault, FaultEnvironment, FaultRef } from "./types.ts";

export interface FaultRow<P extends Parameters> extends FaultDescription<P> {
  /** Throws or rejects with FaultError if there is nothing to affect. */
  readonly inject: (
    values: ValuesOf<P>,
    environment: FaultEnvironment,
    fault: FaultRef,
  ) => Promise<ActiveFault> | ActiveFault;
}

type FaultTable = { [K in FaultKind]: FaultRow<(typeof faultDescriptions)[K]["parameters"]> };

const effects: { readonly [K in FaultKind]: FaultTable[K]["inject"] } = {
  kill: kill,
  pause: pause,
  partition: partition,
  "network-delay": inProcess.delayNetwork,
  "api-hang": api.hang,
  "api-error": api.refuse,
  "api-lose-answer": api.loseAnswers,
  "api-delay": api.delayCalls,
  "api-drop-watches": api.dropWatches,
  "dns-delay": dns.delayAnswers,
  "dns-error": dns.refuseNames,
  "dns-stale": dns.staleAnswers,
  "dns-negative-cache": dns.cacheNegatives,
  "clock-skew": inProcess.skewClock,
  "volume-full": inProcess.fillVolume,
  "fsync-delay": inProcess.slowSync,
  "fsync-error": inProcess.failSync,
  "bit-flip": corruptFile(flipBit),
  "lost-tail": corruptFile(cutTail),
  "old-volume": restoreOldVolume,
  "power-loss": cutPower,
  "node-stop": stopNode,
};

/** All kinds of faults, each with its parameters, its description and its effect. */
export const faultTable = Object.fromEntries(
  faultKinds.map((kind) => [kind, { ...faultDescriptions[kind], inject: effects[kind] }]),
) as FaultTable;

/** The row of a kind that is only known at run time. Undefined if there is no such kind. */
export const findFaultRow = (kind: unknown): FaultRow<Parameters> | undefined =>
  typeof kind === "string" && Object.hasOwn(faultTable, kind)
    ? (faultTable[kind as FaultKind] as unknown as FaultRow<Parameters>)
    : undefined;
