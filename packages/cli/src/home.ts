/** The paths of the files that the command writes. They are all in `$CORACLE_HOME`, by default `~/.coracle`. */
import { homedir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";

export interface Home {
  readonly dir: string;
  /** The cluster's state, volumes and logs. */
  readonly clusterDir: string;
  readonly kubeconfig: string;
  /**
   * A second kubeconfig with only context aliases for the cluster, such as `minikube`. kubectl keeps its current
   * context here if this file comes first in KUBECONFIG.
   */
  readonly contextsFile: string;
  /** The record of the process that runs the cluster. */
  readonly daemonFile: string;
  readonly daemonLog: string;
  /** The user's settings for the cluster, such as `images`. */
  readonly configFile: string;
}

export function coracleHome(env: NodeJS.ProcessEnv = process.env): Home {
  const dir = resolve(env.CORACLE_HOME || join(homedir(), ".coracle"));
  return {
    dir,
    clusterDir: join(dir, "cluster"),
    kubeconfig: join(dir, "kubeconfig"),
    contextsFile: join(dir, "contexts"),
    daemonFile: join(dir, "daemon.json"),
    daemonLog: join(dir, "daemon.log"),
    configFile: join(dir, "config.yaml"),
  };
}

/** The build that this process runs from. */
export const installRoot = fileURLToPath(new URL("../../..", import.meta.url)).replace(/\/$/, "");
const [, checkout] = /^(.+)\/node_modules\/\.cache\/coracle\/[^/]+$/.exec(installRoot) ?? [];

/** The checkout or the installed package that this command belongs to. */
export const workspaceRoot = checkout ?? installRoot;

/**
 * The folder with all programs. In a checkout they are bundled, and this is a link to the latest build
 * (scripts/build/programs.mjs).
 */
export const programsRoot = checkout === undefined ? installRoot : join(dirname(installRoot), "current");
