/** The faults that the buttons on a pod's card in the dashboard inject, each with its equivalent command line. */
import type { FaultKind } from "@coracle/cluster/faults";
import { type ClusterRef, coracleCommand, kubectlCommand } from "../hints.ts";
import type { ActionRow } from "./protocol.ts";

export interface Action {
  readonly id: string;
  readonly title: string;
  /** What happens to the pod, as a sentence. */
  readonly effect: string;
  /** The pod's state while the fault is active, as its card shows it. */
  readonly state: string;
  /** Whether the fault has a duration, as opposed to a one-off such as a kill. */
  readonly lasts: boolean;
  /** The fault of the embedded cluster, and its settings apart from the pod. */
  readonly kind: FaultKind;
  readonly settings: Readonly<Record<string, number>>;
}

export const actions: readonly Action[] = [
  {
    id: "kill",
    title: "Kill",
    effect: "Its programs end at once, as in a crash. Kubernetes starts them again.",
    state: "killed",
    lasts: false,
    kind: "kill",
    settings: {},
  },
  {
    id: "pause",
    title: "Pause",
    effect: "Its programs freeze as they are, and go on later as if nothing had happened.",
    state: "paused",
    lasts: true,
    kind: "pause",
    settings: {},
  },
  {
    id: "cut-off",
    title: "Cut off",
    effect: "It reaches nobody, and nobody reaches it.",
    state: "cut off",
    lasts: true,
    kind: "partition",
    settings: {},
  },
  {
    id: "slow-disk",
    title: "Slow disk",
    effect: "Each write to its disk takes 300 ms longer.",
    state: "slow disk",
    lasts: true,
    kind: "fsync-delay",
    settings: { delayMs: 300 },
  },
  {
    id: "wrong-clock",
    title: "Wrong clock",
    effect: "Its clock is an hour ahead.",
    state: "wrong clock",
    lasts: true,
    kind: "clock-skew",
    settings: { offsetMs: 3_600_000 },
  },
];

/** Other clusters can't inject faults. There, pods are deleted without grace, which is no crash and so not called a kill. */
export const actionsFor = (clusterRef: ClusterRef): readonly ActionRow[] =>
  clusterRef.context === undefined
    ? actions.map((action) => rowOf(action, embeddedCommand(clusterRef, action)))
    : actions
        .filter(({ id }) => id === "kill")
        .map((action) => rowOf({ ...action, title: "Delete", effect: DELETED }, deletion(clusterRef)));

const DELETED =
  "The pod is deleted without grace. Its programs still get SIGTERM and about two seconds, so this is no crash.";

const rowOf = ({ id, title, effect, lasts }: Action, command: string): ActionRow => ({
  id,
  title,
  effect,
  lasts,
  command,
});

function embeddedCommand({ home }: ClusterRef, { kind, settings, lasts }: Action): string {
  const words = Object.entries(settings).map(([name, value]) => `${name}=${value}`);
  const end = lasts ? ["--for {seconds}"] : [];
  return [coracleCommand(home), "fault add", kind, "namespace={namespace} pods={pod}", ...words, ...end].join(" ");
}

const deletion = (clusterRef: ClusterRef): string =>
  `${kubectlCommand(clusterRef)} delete pod -n {namespace} {pod} --grace-period=0 --force`;
