/** Which client a failure's history belongs to. A folder may come from a stranger, so no module is loaded unasked. */
import { join, resolve } from "node:path";
import { isProtocol } from "../deployment/folder-settings.ts";
import { findSystem, type System, systemNames } from "../deployment/systems.ts";
import { usageError } from "../errors.ts";
import { type FailureFolder, MANIFESTS } from "./folder.ts";

/** `client` is the option `--client`. */
export async function systemOfFailure({ dir, record }: FailureFolder, client: string | undefined): Promise<System> {
  if (record.builtIn) {
    const { name } = record.builtIn;
    if (client !== undefined) throw usageError(`--client is for your own service, and not for ${name}.`);
    if ((await systemNames()).includes(name)) return findSystem(name);
    throw usageError(`${dir} is a failure of ${name}, which this version of Coracle does not have.`);
  }
  const system = await findSystem(resolve(join(dir, MANIFESTS)));
  if (client !== undefined) return { ...system, drill: isProtocol(client) ? client : resolve(client) };
  if (system.drill !== undefined && isProtocol(system.drill)) return system;
  throw usageError(`This drill's client was the module ${record.module ?? system.drill}. Name its file: --client FILE`);
}
