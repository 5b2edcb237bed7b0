/**
 * Faults that only the embedded cluster (Coracle's in-process Kubernetes) can inject, as `Fault` objects of
 * `faults.coracle.dev/v1`. Other clusters skip them. Each stays in force for `holdMs` under load, and is then removed.
 */
import { nameOf } from "@coracle/kube";
import { injectFault } from "./fault-objects.ts";
import type { Fault, FaultInput } from "./types.ts";

const HOUR_MS = 3_600_000;

interface EmbeddedFault {
  readonly summary: string;
  /** Which pods it affects. */
  readonly on: "leader" | "members";
  /** Kind and settings, as `coracle fault kinds` lists them. */
  readonly spec: Readonly<Record<string, unknown>>;
}

const EMBEDDED_FAULTS = {
  "api-away": { on: "members", summary: "the API answers 503", spec: { kind: "api-error", code: 503 } },
  "api-hang": { on: "members", summary: "the API does not answer", spec: { kind: "api-hang" } },
  "api-conflict": {
    on: "members",
    summary: "the API answers every second write 409",
    spec: { kind: "api-error", code: 409, verbs: ["update", "patch"], probability: 0.5 },
  },
  "api-gone": {
    on: "members",
    summary: "the API answers watches 410",
    spec: { kind: "api-error", code: 410, verbs: ["watch"] },
  },
  "api-lost-answer": {
    on: "members",
    summary: "the API performs every second write without answering",
    spec: { kind: "api-lose-answer", verbs: ["update", "patch"], probability: 0.5 },
  },
  "watch-drop": {
    on: "members",
    summary: "watches are cut again and again",
    spec: { kind: "api-drop-watches", afterMs: 500 },
  },
  "dns-away": { on: "members", summary: "DNS answers SERVFAIL", spec: { kind: "dns-error", code: "SERVFAIL" } },
  "clock-forward": {
    on: "leader",
    summary: "the leader's clock an hour ahead",
    spec: { kind: "clock-skew", offsetMs: HOUR_MS },
  },
  "clock-back": {
    on: "leader",
    summary: "the leader's clock an hour behind",
    spec: { kind: "clock-skew", offsetMs: -HOUR_MS },
  },
  "disk-full": { on: "leader", summary: "no room on the leader's disk", spec: { kind: "volume-full" } },
  "disk-slow": {
    on: "leader",
    summary: "each sync of the leader's log takes 300 ms longer",
    spec: { kind: "fsync-delay", delayMs: 300 },
  },
} satisfies Readonly<Record<string, EmbeddedFault>>;

const injected = (name: string, { on, summary, spec }: EmbeddedFault): Fault => ({
  endsTerm: false,
  summary: `${summary} (embedded cluster only)`,
  inject: async (input) => ({
    how: `${summary}, for ${input.holdMs / 1000} s`,
    lasts: true,
    heal: await injectFault(input.context, name, { ...spec, ...targetOf(input, on) }, input.holdMs),
  }),
});

function targetOf({ context, leader, pods }: FaultInput, on: EmbeddedFault["on"]): Readonly<Record<string, unknown>> {
  const { namespace, labels } = context;
  if (on === "leader") return { namespace, pods: [leader.name] };
  if (context.isMember) return { namespace, pods: pods().map(nameOf) };
  const selector = Object.entries(labels).map(([key, value]) => `${key}=${value}`);
  return { namespace, selector: selector.join(",") };
}

type InjectedName = keyof typeof EMBEDDED_FAULTS;

export const injectedNames = Object.keys(EMBEDDED_FAULTS) as readonly InjectedName[];

/** A fault's spec without its target pods, which scenarios choose themselves. */
export const injectedSpec = (name: InjectedName): Readonly<Record<string, unknown>> => EMBEDDED_FAULTS[name].spec;

export const injectedFaults = Object.fromEntries(
  Object.entries(EMBEDDED_FAULTS).map(([name, row]) => [name, injected(name, row)]),
) as Readonly<Record<InjectedName, Fault>>;
