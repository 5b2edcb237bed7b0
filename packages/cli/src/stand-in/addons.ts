/** Imitates `minikube addons`. The supported addons are built into the embedded cluster, and always enabled. */
import { CliError } from "../errors.ts";

/** The exit code of minikube if it can't enable an addon. */
const FAILED = 10;

const builtIn: Readonly<Record<string, string>> = {
  dashboard: "coracle dashboard",
  "default-storageclass": "the class `standard`",
  ingress: "an Ingress controller",
  "metrics-server": "the metrics API, for kubectl top and autoscalers",
  metallb: "addresses for Services of type LoadBalancer",
  "storage-provisioner": "volumes for claims",
};

export function enableAddon(name = ""): string {
  const feature = Object.hasOwn(builtIn, name) ? builtIn[name] : undefined;
  if (feature !== undefined) return `The '${name}' addon is enabled: the cluster always has ${feature}.`;
  throw new CliError(
    `the addon '${name}' does not exist here. If it has a Helm chart or manifests, install those. There are: ${Object.keys(builtIn).join(", ")}.`,
    { exitCode: FAILED },
  );
}

export function disableAddon(name = ""): string {
  enableAddon(name);
  throw new CliError(`'${name}' is a part of the cluster and can't be disabled.`, { exitCode: FAILED });
}

export function listAddons(format: unknown): string {
  if (format === "json") {
    const rows = Object.keys(builtIn).map((name) => [name, { Profile: "minikube", Status: "enabled" }]);
    return JSON.stringify(Object.fromEntries(rows));
  }
  const width = Math.max(...Object.keys(builtIn).map(({ length }) => length));
  return Object.entries(builtIn)
    .map(([name, feature]) => `${name.padEnd(width)}   enabled   ${feature}`)
    .join("\n");
}
