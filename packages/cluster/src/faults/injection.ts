/** Connects the fault injector with the parts of the cluster in which it causes faults. */
import { join } from "node:path";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { RequestFaults } from "../apiserver/context.ts";
import type { ProcessControl } from "../kubelet/types.ts";
import type { AddressPlan } from "../machinery/address-plan.ts";
import type { Clock } from "../machinery/types.ts";
import type { DnsIntercept } from "../network/dns/responder.ts";
import { emptyPodFolder } from "../network/pod-config-files.ts";
import { ApiFaults } from "./api-faults.ts";
import { DnsFaults } from "./dns-faults.ts";
import { type Faults, openFaults } from "./faults.ts";
import { InProcessFaults } from "./in-process-faults.ts";
import { FaultInjector } from "./injector.ts";
import { FaultVolumes } from "./storage/volumes.ts";
import type { FaultEnvironment } from "./types.ts";

export interface FaultInjectionOptions {
  readonly registry: FaultEnvironment["registry"];
  readonly clock: Clock;
  readonly plan: AddressPlan;
  /** The cluster's folder. */
  readonly dir: string;
}

export interface FaultInjection {
  /** Injects faults into the API server. */
  readonly api: RequestFaults;
  /** Injects faults into the cluster's DNS server. */
  readonly dns: DnsIntercept;
  /** The folder in which pods record their writes for `power-loss`. */
  readonly journalDir: string;
  /** The file from which a pod's Node.js processes read their faults. */
  fileFor(pod: Pod): string;
  /** Begins to follow the fault objects, and removes those of an earlier run. Call it once, when the kubelet runs. */
  start(processes: ProcessControl): Promise<Faults>;
  /** Undoes and removes all faults. Idempotent. */
  stop(): Promise<void>;
}

export function openFaultInjection({ registry, clock, plan, dir }: FaultInjectionOptions): FaultInjection {
  const api = new ApiFaults();
  const dns = new DnsFaults();
  const live = new InProcessFaults(registry, join(dir, "live/faults"));
  const journalDir = join(dir, "live/journals");
  emptyPodFolder(journalDir);
  let injector: FaultInjector | undefined;
  return {
    api,
    dns: dns.intercept,
    journalDir,
    fileFor: (pod) => live.fileFor(pod),
    async start(processes) {
      const volumes = new FaultVolumes(registry, processes, dir);
      injector = new FaultInjector({ registry, clock, plan, processes, api, dns, live, volumes, journalDir });
      await injector.start();
      return openFaults(registry, injector);
    },
    async stop() {
      await injector?.stop();
      injector = undefined;
      live.stop();
    },
  };
}
