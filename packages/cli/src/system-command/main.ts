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
import { type ByAddress, ruleApplies, type ShellRule } from "../shell-rule.ts";
import { findSystem, type System } from "../systems.ts";
import { runInPod } from "./in-pod.ts";
import { blockAddresses } from "./no-server.ts";
import { variablesOf } from "./variables.ts";

/** The exit code that all systems' commands use if no server could be reached. */
const NO_SERVER = 3;

const [name = "", ...words] = process.argv.slice(2);
const home = coracleHome();
const noPodServes = (owner: string): string =>
  `No pod of ${owner} serves on this shell's cluster (${home.dir}) now. See: coracle status ${name}`;
try {
  const system = await findSystem(name);
  if (system.shell === undefined || !ruleApplies(system.shell, words, process.env)) await runHere(system);
  else await runFor(system, system.shell);
} catch (error) {
  const { message, stack } = error as Error;
  process.stderr.write(`${name}: ${error instanceof CliError ? message : stack}\n`);
  process.exitCode = NO_SERVER;
}

async function runHere({ bin }: System): Promise<void> {
  if (bin === undefined) throw new CliError(`There is no command ${name}.`);
  process.argv = [process.execPath, bin, ...words];
  await import(pathToFileURL(bin).href);
}

async function runFor(system: System, { namespace, ...rule }: ShellRule): Promise<void> {
  if ("selector" in rule) {
    using kube = await connectEmbedded(home).catch((cause: Error) => {
      throw new CliError(cause.message, { cause });
    });
    const code = await runInPod(home, kube, namespace, rule, [basename(system.bin ?? name, ".js"), ...words]);
    if (code === undefined) throw new CliError(noPodServes(name));
    process.exitCode = code;
  } else {
    await setVariables(namespace, [rule, ...(rule.also ?? [])]);
    await runHere(system);
  }
}

async function setVariables(namespace: string, rules: readonly ByAddress[]): Promise<void> {
  const connection = await connectEmbedded(home).catch((error: Error) => error);
  if (connection instanceof Error) return blockAddresses(rules, connection.message);
  using kube = connection;
  const missing: ByAddress[] = [];
  for (const rule of rules) {
    const variables = await variablesOf(kube, namespace, rule);
    if (variables === undefined) missing.push(rule);
    else Object.assign(process.env, { ...variables, ...process.env });
  }
  if (missing.length > 0) blockAddresses(missing, noPodServes(missing.map(({ service }) => service).join(" or ")));
}
