/** The default data folder: on the pod's volume if there is one, otherwise in `~/.mojave`. */
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";

/** The volume in the manifests. Commands typed in the pod use it too. */
const VOLUME = "/data/mojave";

export const defaultDir = (component: string): string =>
  join(existsSync(VOLUME) ? VOLUME : join(homedir(), ".mojave"), component);
