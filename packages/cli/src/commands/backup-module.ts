/**
 * Backups for systems that create their own. They are folders on this machine, and the data goes through the API
 * server.
 */
import { readdir } from "node:fs/promises";
import { isAbsolute, join, resolve } from "node:path";
import type { Readable, Writable } from "node:stream";
import { pathToFileURL } from "node:url";
import type { KubeClient } from "@coracle/kube";
import { connect, officialConfig } from "../connect.ts";
import { ofKind } from "../deployment.ts";
import { CliError } from "../errors.ts";
import { findDeployment } from "../find-deployment.ts";
import { pipeInPod } from "../pod-streams.ts";
import { runSteps } from "../progress.ts";
import type { System } from "../systems.ts";
import type { CommandContext, OptionValues } from "./types.ts";

/**
 * The exports of the module that `coracle.backup` names. The results are printed with `--json`; without it, only their
 * `text`.
 */
interface BackupModule {
  /** Creates the backup as a folder in `parent`. The folder is either complete or does not exist. */
  save(site: BackupSite, options: { readonly parent: string; readonly withKeys: boolean }): Promise<Told>;
  /** `only` is the name of a pod, if only that one is to be restored. */
  restore(site: BackupSite, options: { readonly folder: string; readonly only: string | undefined }): Promise<Told>;
}

interface Told {
  readonly text: string;
}

interface BackupSite {
  readonly kube: KubeClient;
  readonly namespace: string;
  /** Runs a command in a container and connects its standard streams. `said` is its output on stderr. */
  pipe(
    pod: { readonly name: string; readonly container: string },
    command: readonly string[],
    streams: { readonly input?: Readable; readonly output: Writable },
  ): Promise<{ readonly code: number; readonly said: string }>;
  say(line: string): void;
}

const parentOf = (home: CommandContext["home"], { out }: OptionValues): string =>
  typeof out === "string" ? resolve(out) : join(home.dir, "backups");

export const saveHere = (call: CommandContext, system: System, options: OptionValues): Promise<void> =>
  run(call, system, options, `Back up ${system.name}`, (module, site) =>
    module.save(site, { parent: parentOf(call.home, options), withKeys: options.keys !== false }),
  );

export async function restoreFromHere(
  call: CommandContext,
  system: System,
  from: string,
  options: OptionValues,
): Promise<void> {
  const folder = isAbsolute(from) ? from : await findBackup(parentOf(call.home, options), system.name, from);
  const only = options.only as string | undefined;
  await run(call, system, options, `Restore ${only ?? system.name} from ${folder}`, (module, site) =>
    module.restore(site, { folder, only }),
  );
}

/** The names begin with the system and the time, so the last one is the newest. */
async function findBackup(parent: string, system: string, from: string): Promise<string> {
  const names = (await readdir(parent).catch(() => [])).filter((name) => name.startsWith(`${system}-`)).sort();
  const name = from === "latest" ? names.at(-1) : names.find((each) => each === from);
  if (name !== undefined) return join(parent, name);
  throw new CliError(`There is no backup ${from} in ${parent}. There are: ${names.join(", ") || "none"}.`);
}

async function run(
  { home, output }: CommandContext,
  system: System,
  options: OptionValues,
  title: string,
  act: (module: BackupModule, site: BackupSite) => Promise<Told>,
): Promise<void> {
  const context = options.context as string | undefined;
  const module = (await import(pathToFileURL(system.backup as string).href)) as BackupModule;
  const kube = await connect(home, context);
  try {
    const config = await officialConfig(home, context);
    const namespace = ofKind(await findDeployment(kube, system), "StatefulSet")[0]?.namespace ?? kube.namespace;
    const pipe: BackupSite["pipe"] = async ({ name, container }, command, streams) => {
      const ended = await pipeInPod(config, { namespace, pod: name, container, command, ...streams });
      return { code: ended.code, said: ended.output };
    };
    let told: Told | undefined;
    const step = async (say: (line: string) => void): Promise<void> => {
      told = await act(module, { kube, namespace, pipe, say });
    };
    await runSteps([{ title, run: step }]);
    output.result(told as Told, () => (told as Told).text);
  } finally {
    kube.close();
  }
}
