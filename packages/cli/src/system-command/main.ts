/**
 * The wrapper that `coracle env` puts on the PATH for each system's client, such as `kvstore`. It looks up the system's
 * address on the embedded cluster, and then runs the real client. By default, that would connect to 127.0.0.1, where
 * another program may be listening.
 */
import { basename } from "node:path";
import { pathToFileURL } from "node:url";
import { connectEmbedded } from "../connect.ts";
import { CliError } from "../errors.ts";
import { coracleHome } from "../home.ts";
import type { ScopedClient } from "../namespaces/choose.ts";
import { shellNamespace } from "../options.ts";
import { type ByAddress, type InPod, ruleApplies, type ShellRule } from "../shell-rule.ts";
import { findSystem, type System } from "../systems.ts";
import { runInPod } from "./in-pod.ts";
import { fillAddresses, variablesOf } from "./variables.ts";

/** The exit code that all systems' commands use if no server could be reached. */
const NO_SERVER = 3;

const [name = "", ...words] = process.argv.slice(2);
try {
  const system = await findSystem(name);
  if (system.shell === undefined || !ruleApplies(system.shell, words, process.env)) await runClient(system);
  else await runClientAgainstCluster(system, system.shell);
} catch (error) {
  const { message, stack } = error as Error;
  process.stderr.write(`${name}: ${error instanceof CliError ? message : stack}\n`);
  process.exitCode = NO_SERVER;
}

async function runClient({ bin }: System): Promise<void> {
  if (bin === undefined) throw new CliError(`There is no command ${name}.`);
  process.argv = [process.execPath, bin, ...words];
  await import(pathToFileURL(bin).href);
}

async function runClientAgainstCluster(system: System, rule: ShellRule): Promise<void> {
  const problem = await prepareCommand(system, rule, basename(system.bin ?? name, ".js"));
  if (problem === "done") return;
  await runClient(system);
  // Some commands don't need a server. So a missing one is only reported if the command failed because of it.
  if (problem !== undefined && process.exitCode === NO_SERVER) process.stderr.write(`${problem}\n`);
}

/**
 * Sets the variables for the command, or runs the command in a pod and returns "done". Otherwise returns the problem,
 * or undefined if there is none.
 */
async function prepareCommand(system: System, rule: ShellRule, command: string): Promise<string | undefined> {
  const home = coracleHome();
  const kube = await connectEmbedded(home, shellNamespace()).catch((error: Error) => error);
  if (kube instanceof Error) return blockDefaultAddresses(rule, kube.message);
  const noPodText = `No pod of ${name} serves on this shell's cluster (${home.dir}) now. See: coracle status ${name}`;
  try {
    const namespace = kube.flagNamespace ?? (await contextNamespaceOf(kube, system)) ?? rule.namespace;
    if ("selector" in rule) {
      const code = await runInPod(home, kube, namespace, rule, [command, ...words]);
      if (code === undefined) throw new CliError(noPodText);
      process.exitCode = code;
      return "done";
    }
    for (const other of rule.also ?? [])
      Object.assign(process.env, {
        ...((await variablesOf(kube, namespace, other)) ?? unreachableAddresses(other.variables)),
        ...process.env,
      });
    const variables = await variablesOf(kube, namespace, rule);
    if (variables === undefined) return blockDefaultAddresses(rule, noPodText);
    Object.assign(process.env, { ...variables, ...process.env });
    return undefined;
  } finally {
    kube.close();
  }
}

/** Reading the manifests takes time, so it is done only if the context names a namespace. */
async function contextNamespaceOf(kube: ScopedClient, system: System): Promise<string | undefined> {
  if (kube.contextNamespace === undefined) return undefined;
  const { namespaceOf, planDeployment } = await import("../deployment.ts");
  return namespaceOf(await planDeployment(kube, system));
}

function blockDefaultAddresses(rule: ByAddress | InPod, problem: string): string {
  if (!("variables" in rule)) throw new CliError(problem);
  const { also = [] } = rule;
  for (const each of [rule.variables, ...also.map((other) => other.variables)])
    Object.assign(process.env, { ...unreachableAddresses(each), ...process.env });
  return problem;
}

/**
 * A server that can't exist (RFC 6761). This prevents the command from connecting to its default address, where another
 * program may be listening.
 */
function unreachableAddresses(variables: ByAddress["variables"]): Record<string, string> {
  return fillAddresses(variables, [{ host: `${name}.invalid`, port: 1 }]);
}
