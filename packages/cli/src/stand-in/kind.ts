/** Imitates `kind` on the embedded cluster, for guides such as https://kind.sigs.k8s.io/docs/user/quick-start/. */
import { readFile } from "node:fs/promises";
import { runningDaemon } from "../cluster/daemon-record.ts";
import { CliError } from "../errors.ts";
import { deleteWithContext, startWithContext } from "./cluster.ts";
import { addContextName, namesOf } from "./context.ts";
import { describeImages } from "./images.ts";
import type { Invocation, StandIn } from "./types.ts";

const text = { type: "string" } as const;
const PREFIX = "kind-";
const contextOf = ({ options }: Invocation): string => `${PREFIX}${options.name ?? "kind"}`;

/** The number of nodes in a kind configuration. */
async function nodesIn(path: string): Promise<number | undefined> {
  const { parse } = await import("yaml");
  const config = await readFile(path, "utf8")
    .then((content) => parse(content) as { readonly nodes?: unknown } | null)
    .catch(({ message }: Error) => Promise.reject(new CliError(`${path} can't be read: ${message}`)));
  return Array.isArray(config?.nodes) ? config.nodes.length || undefined : undefined;
}

async function create(call: Invocation): Promise<string> {
  const { config } = call.options;
  const context = contextOf(call);
  const { url } = await startWithContext(call, context, typeof config === "string" ? await nodesIn(config) : undefined);
  return `The cluster runs at ${url}. You can now use it with:\n\nkubectl cluster-info --context ${context}`;
}

async function requireRunning({ home }: Invocation): Promise<void> {
  if (!(await runningDaemon(home))) throw new CliError("no cluster runs here. Start one: kind create cluster");
}

export const kind: StandIn = {
  options: {
    name: { type: "string", short: "n" },
    config: text,
    image: text,
    wait: text,
    kubeconfig: text,
    nodes: text,
  },
  commands: [
    { words: "create cluster", uses: ["name", "config", "wait"], run: create },
    { words: "delete cluster", uses: ["name"], run: (call) => deleteWithContext(call, contextOf(call)) },
    {
      words: "get clusters",
      async run({ home, note }) {
        const contexts = (await namesOf(home)).filter((name) => name.startsWith(PREFIX));
        if (contexts.length > 0) return contexts.map((name) => name.slice(PREFIX.length)).join("\n");
        note("No kind clusters found.");
        return undefined;
      },
    },
    {
      words: "get nodes",
      uses: ["name"],
      run: async ({ home }) => (await runningDaemon(home))?.nodes.join("\n") ?? "No kind nodes found.",
    },
    {
      words: "get kubeconfig",
      uses: ["name"],
      async run(call) {
        await requireRunning(call);
        return (await readFile(call.home.kubeconfig, "utf8")).trimEnd();
      },
    },
    {
      words: "export kubeconfig",
      uses: ["name"],
      async run(call) {
        await requireRunning(call);
        await addContextName(call.home, contextOf(call));
        return `Set kubectl context to "${contextOf(call)}"`;
      },
    },
    {
      words: "load docker-image",
      uses: ["name", "nodes"],
      async run({ home, words }) {
        if (words.length === 0) throw new CliError("a list of image names is required");
        return describeImages(home, words);
      },
    },
  ],
};
