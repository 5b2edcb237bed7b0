/** `coracle fault`: adds, lists and clears injected faults in the embedded cluster. */
import { type FaultStatus, faultKinds, findFaultRow } from "@coracle/cluster/faults";
import { findPartitions, undoFault } from "@coracle/drill";
import type { KubeClient } from "@coracle/kube";
import { connectEmbedded } from "../connection/connect.ts";
import { CliError, usageError } from "../errors.ts";
import { kindOf } from "../faults/fault-names.ts";
import { parametersOf, readSettings } from "../faults/fault-settings.ts";
import { type FaultReport, faults, inject, removeFault, reportOf, unusedFaultName } from "../faults/faults.ts";
import { contextFlag } from "../hints.ts";
import { table } from "../terminal/format-table.ts";
import type { CommandContext } from "./types.ts";

export async function add(
  { home, context, namespace, output, options }: CommandContext,
  [name = "", ...words]: readonly string[],
): Promise<void> {
  if (context !== undefined)
    throw new CliError(
      `Only the embedded cluster can inject faults, so nothing was done. On another cluster, a drill kills, deletes and isolates pods: coracle drill NAME${contextFlag(context)}`,
    );
  const { kind, settings } = kindOf(name);
  // The shell's namespace is only a default, but the flag must apply.
  const isScoped = namespace !== undefined && (options.namespace !== undefined || "namespace" in parametersOf(kind));
  const given = readSettings(kind, isScoped ? [`namespace=${namespace}`, ...words] : words);
  if (options.namespace !== undefined && given.namespace !== namespace)
    throw usageError(`--namespace ${namespace} contradicts namespace=${given.namespace}.`);
  const spec = { kind, ...settings, ...given, ...durationOf(options.for) };
  using kube = await connectEmbedded(home);
  const id = (options.name as string | undefined) ?? (await unusedFaultName(kube, kind));
  const report = await inject(kube, id, spec);
  output.result(report, () => addedText(report));
}

function durationOf(seconds: string | boolean | undefined): { readonly durationMs?: number } {
  if (seconds === undefined) return {};
  const durationMs = Math.round(Number(seconds) * 1000);
  if (!(durationMs > 0)) throw usageError(`--for takes a number of seconds, not ${seconds}.`);
  return { durationMs };
}

function addedText({ id, spec, status }: FaultReport): string {
  const affectedText = status?.affected?.length ? `: ${status.affected.join(", ")}` : "";
  const caveat = status?.message === undefined ? "" : `\nIt was forced: ${status.message}`;
  const done = `${spec.kind} is done${affectedText}.${caveat}${status?.damage ? `\n${damageText(status.damage)}` : ""}`;
  if (status?.phase === "Over") return done;
  if (status?.damage)
    return `${done}\nThe damaged pod counts as no intact copy until it reports its repair. If its program makes no such reports: coracle fault clear ${id}`;
  const end = spec.durationMs === undefined ? "" : ` for ${spec.durationMs / 1000} s`;
  return `${id} is in force${end}${affectedText}.${caveat}\nEnd it: coracle fault clear ${id}`;
}

const damageText = (damage: NonNullable<FaultStatus["damage"]>): string =>
  damage.length === 0
    ? "No write was there to take back. Only those made while the fault is armed (afterMs) can be."
    : table([
        ["POD", "FILE", "OFFSET", "CHANGE"],
        ...damage.map(({ pod, file, offset, change }) => [pod, file, String(offset ?? "-"), change]),
      ]);

type ListedFault = Omit<FaultReport, "spec"> & { readonly spec: { readonly kind: string } };

/** A drill makes its partitions of NetworkPolicies, as on any cluster, so they have no Fault object. */
export async function faultsInForce(kube: KubeClient): Promise<{ report: ListedFault; remove(): Promise<boolean> }[]> {
  const [{ items }, partitions] = await Promise.all([kube.list(faults), findPartitions(kube)]);
  const exec = () => Promise.reject(new CliError("No command is needed to end a partition."));
  return [
    ...items.map(reportOf).map((report) => ({ report, remove: () => removeFault(kube, report.id) })),
    ...partitions.map((step) => {
      const { namespace, name, pods } = step;
      const spec = { kind: "partition", namespace, networkPolicy: name };
      const status = { phase: "Active" as const, affected: pods.map((pod) => `${namespace}/${pod}`) };
      const remove = () => undoFault({ kube, exec }, step).then(() => true);
      return { report: { id: `drill-partition-${namespace}`, spec, status }, remove };
    }),
  ];
}

export async function list({ home, output }: CommandContext): Promise<void> {
  using kube = await connectEmbedded(home);
  const reports = (await faultsInForce(kube)).map(({ report }) => report);
  output.result(reports, () => listText(reports));
}

const listText = (reports: readonly ListedFault[]): string =>
  reports.length === 0
    ? "Nothing is wrong on purpose. The kinds of faults: coracle fault kinds"
    : table([
        ["NAME", "KIND", "PHASE", "AFFECTED", "SETTINGS"],
        ...reports.map(({ id, spec, status }) => [
          id,
          spec.kind,
          status?.phase ?? "",
          status?.affected?.join(",") || "-",
          settingsText(spec),
        ]),
      ]);

const settingsText = ({ kind: _, ...settings }: ListedFault["spec"]): string =>
  Object.entries(settings)
    .map(([name, value]) => `${name}=${value}`)
    .join(" ");

export async function clear({ home, output }: CommandContext, [id]: readonly string[]): Promise<void> {
  using kube = await connectEmbedded(home);
  const chosen = (await faultsInForce(kube)).filter(({ report }) => id === undefined || report.id === id);
  const removed = await Promise.all(chosen.map(({ remove }) => remove()));
  const cleared = chosen.filter((_, index) => removed[index]).map(({ report }) => report.id);
  if (id !== undefined && cleared.length === 0) throw new CliError(`There is no fault ${id}. See: coracle fault list`);
  output.result({ cleared }, () => (cleared.length > 0 ? `Cleared: ${cleared.join(", ")}.` : "There was no fault."));
}

export async function kinds({ output }: CommandContext, [kind]: readonly string[]): Promise<void> {
  const described = (kind === undefined ? faultKinds : [kind]).map(describeKind);
  output.result(described, () =>
    kind === undefined
      ? table([["KIND", "WHAT IT DOES"], ...described.map((each) => [each.kind, each.summary ?? ""])])
      : described.map(kindText).join("\n"),
  );
}

function describeKind(kind: string) {
  const parameters = Object.entries(parametersOf(kind)).map(([name, { help, takes, isRequired }]) => ({
    name,
    help,
    takes,
    isRequired,
  }));
  const { summary, means, undone } = findFaultRow(kind) ?? {};
  return { kind, summary, means, undone, parameters };
}

const kindText = ({ kind, summary, means, undone, parameters }: ReturnType<typeof describeKind>): string =>
  [
    `${kind}: ${summary}`,
    `  how     ${means}`,
    `  undone  ${undone}`,
    "",
    table([
      ["SETTING", "TAKES", "MEANING"],
      ...parameters.map(({ name, takes, help, isRequired }) => [
        name,
        takes,
        isRequired ? `${help} (must be given)` : help,
      ]),
    ]),
  ].join("\n");
