/** Imitates `minikube` on the embedded cluster, for guides such as https://minikube.sigs.k8s.io/docs/start/. */

import { existsSync } from "node:fs";
import { quoted } from "@coracle/base/quote";
import { stopDaemon } from "../cluster/daemon-control.ts";
import { runningDaemon } from "../cluster/daemon-record.ts";
import { connectEmbedded } from "../connection/connect.ts";
import { CliError } from "../errors.ts";
import { disableAddon, enableAddon, listAddons } from "./addons.ts";
import { deleteWithContext, nodeCount, startWithContext } from "./cluster.ts";
import { addContextName } from "./context.ts";
import { standInFolder } from "./folders.ts";
import { describeImages } from "./images.ts";
import { nodeAddress, urlsOf } from "./services.ts";
import type { Invocation, StandIn } from "./types.ts";

/** The exit codes of `minikube status`: if the cluster is stopped, and if there is none. */
const STOPPED = 7;
const MISSING = 85;

const text = { type: "string" } as const;

/** minikube names the context after the profile. */
const contextOf = ({ options }: Invocation): string => String(options.profile ?? "minikube");

async function start(call: Invocation): Promise<string> {
  const { addons, nodes } = call.options;
  const context = contextOf(call);
  const { url } = await startWithContext(call, context, nodeCount("--nodes", nodes));
  const names = (Array.isArray(addons) ? addons : []).flatMap((each) => String(each).split(","));
  for (const name of names)
    try {
      enableAddon(name);
    } catch (error) {
      call.note((error as Error).message);
    }
  return `Done! The cluster runs at ${url}, and kubectl uses it as "${context}".`;
}

/** With `--all`, deletes every context name except those of kind, gcloud and Coracle itself. */
const remove = (call: Invocation): Promise<string> =>
  deleteWithContext(
    call,
    contextOf(call),
    call.options.all === true ? (name) => !/^(?:kind-|gke_|coracle$)/.test(name) : undefined,
  );

async function status({ home, options }: Invocation): Promise<string> {
  const isRunning = (await runningDaemon(home)) !== undefined;
  if (!isRunning && !existsSync(home.clusterDir))
    throw new CliError('Profile "minikube" not found. To start a cluster, run: "minikube start"', {
      exitCode: MISSING,
    });
  if (!isRunning) process.exitCode = STOPPED;
  const state = isRunning ? "Running" : "Stopped";
  const parts = { host: state, kubelet: state, apiserver: state, kubeconfig: isRunning ? "Configured" : "Stopped" };
  if (options.output === "json") {
    const { host, kubelet, apiserver, kubeconfig } = parts;
    const fields = { Host: host, Kubelet: kubelet, APIServer: apiserver, Kubeconfig: kubeconfig };
    return JSON.stringify({ Name: "minikube", ...fields, Worker: false });
  }
  return [
    "minikube",
    "type: Control Plane",
    ...Object.entries(parts).map(([name, value]) => `${name}: ${value}`),
    "",
  ].join("\n");
}

/** Shell code that adds the docker stand-in to PATH, or removes it. One line, since guides `eval` it unquoted. */
function dockerEnv({ options }: Invocation): string {
  const folder = quoted(standInFolder("docker"));
  const others = `PATH="$(printf %s "$PATH" | tr : '\\n' | grep -vxF ${folder} | paste -sd: -)"`;
  return options.unset === true
    ? `export ${others}; unset MINIKUBE_ACTIVE_DOCKERD;`
    : `export PATH=${folder}:"$PATH"; export MINIKUBE_ACTIVE_DOCKERD=minikube; # eval $(minikube docker-env)`;
}

async function service({ home, words, options }: Invocation): Promise<string> {
  const [name] = words;
  if (!name) throw new CliError("You must specify a service name", { exitCode: 14 });
  const scheme = options.https === true ? "https" : "http";
  // `-n` is the namespace here, but the number of nodes for `start`.
  const namespace = String(options.namespace ?? options.nodes ?? "default");
  using kube = await connectEmbedded(home);
  return (await urlsOf(kube, namespace, name, scheme)).join("\n");
}

async function ip({ home, options }: Invocation): Promise<string> {
  const name = options.node ?? options.nodes;
  using kube = await connectEmbedded(home);
  return await nodeAddress(kube, typeof name === "string" ? name : undefined);
}

async function dashboard({ home }: Invocation): Promise<string> {
  const address = (await runningDaemon(home))?.dashboard;
  if (address === undefined) throw new CliError('no cluster runs here. Start one: "minikube start"');
  return address;
}

export const minikube: StandIn = {
  options: {
    profile: { type: "string", short: "p" },
    nodes: { type: "string", short: "n" },
    addons: { type: "string", multiple: true },
    node: text,
    namespace: text,
    output: { type: "string", short: "o" },
    unset: { type: "boolean", short: "u" },
    cpus: text,
    memory: text,
    driver: text,
    "vm-driver": text,
    "disk-size": text,
    "container-runtime": { type: "string", short: "c" },
    "kubernetes-version": text,
    cni: text,
    port: text,
    shell: text,
    wait: text,
  },
  commands: [
    { words: "start", uses: ["profile", "nodes", "addons"], run: start },
    { words: "status", uses: ["output"], run: status },
    {
      words: "stop",
      run: async ({ home }) =>
        (await stopDaemon(home)) ? "The cluster is stopped; objects and volumes are kept." : "No cluster runs here.",
    },
    { words: "delete", uses: ["profile", "all"], run: remove },
    { words: "ip", uses: ["node", "nodes"], run: ip },
    { words: "addons list", uses: ["output"], run: async ({ options }) => listAddons(options.output) },
    { words: "addons enable", run: async ({ words }) => enableAddon(words[0]) },
    { words: "addons disable", run: async ({ words }) => disableAddon(words[0]) },
    { words: "dashboard", uses: ["url"], run: dashboard },
    { words: "service", uses: ["url", "namespace", "nodes", "https"], run: service },
    { words: "docker-env", uses: ["unset"], run: async (call) => dockerEnv(call) },
    // The `minikube` script on the PATH runs kubectl itself; this is reached only if an option comes first.
    { words: "kubectl", run: () => Promise.reject(new CliError("kubectl comes first: minikube kubectl -- get pods")) },
    { words: "image load", run: ({ home, words }) => describeImages(home, words) },
    {
      words: "tunnel",
      run: async () => "Nothing to do: Services of type LoadBalancer have addresses of this machine.",
    },
    {
      words: "update-context",
      uses: ["profile"],
      async run(call) {
        await addContextName(call.home, contextOf(call));
        return `"${contextOf(call)}" context is current.`;
      },
    },
  ],
};
