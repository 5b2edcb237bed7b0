/** Imitates `gcloud` on the embedded cluster, as far as guides for GKE need it to reach a cluster. */
import { runningDaemon } from "../cluster/daemon-record.ts";
import { CliError, usageError } from "../errors.ts";
import { deleteWithContext, nodeCount, startWithContext } from "./cluster.ts";
import { addContextName } from "./context.ts";
import type { Invocation, StandIn } from "./types.ts";

const text = { type: "string" } as const;
const locationOptions = ["project", "zone", "region", "location"];

/** The name of the kubectl context, in gcloud's format. */
function contextOf({ words, options }: Invocation): string {
  const [name] = words;
  if (!name) throw usageError("argument NAME: Must be specified.");
  const location = options.location ?? options.zone ?? options.region ?? "local";
  return `gke_${options.project ?? "coracle"}_${location}_${name}`;
}

/** Commands that prepare an account or a project. There is neither here. */
const noOpCommands = ["auth login", "auth configure-docker", "config set", "services enable", "components install"].map(
  (words) => ({ words, run: async () => "Nothing to do: the embedded cluster needs no account and no project." }),
);

export const gcloud: StandIn = {
  options: {
    project: text,
    zone: { type: "string", short: "z" },
    region: text,
    location: text,
    "num-nodes": text,
    "machine-type": text,
    "disk-size": text,
    "cluster-version": text,
    "release-channel": text,
    quiet: { type: "boolean", short: "q" },
  },
  commands: [
    {
      words: "container clusters get-credentials",
      uses: locationOptions,
      async run(call) {
        const context = contextOf(call);
        if (!(await runningDaemon(call.home)))
          throw new CliError("no cluster runs here. Start one: coracle cluster start");
        await addContextName(call.home, context);
        return `kubeconfig entry generated for ${call.words[0]}: kubectl uses the embedded cluster, as ${context}.`;
      },
    },
    {
      words: "container clusters create",
      uses: [...locationOptions, "num-nodes"],
      async run(call) {
        const context = contextOf(call);
        const { url } = await startWithContext(call, context, nodeCount("--num-nodes", call.options["num-nodes"]));
        return `The embedded cluster runs at ${url}, and kubectl uses it as ${context}.`;
      },
    },
    {
      words: "container clusters delete",
      uses: [...locationOptions, "quiet"],
      async run(call) {
        const context = contextOf(call);
        if (call.options.quiet !== true)
          throw new CliError("this would delete all objects and volumes. To do that without a question, add --quiet.");
        // A guide may name the zone or region in one command and leave it out in another.
        return deleteWithContext(
          call,
          context,
          (name) => name.startsWith("gke_") && name.endsWith(`_${call.words[0]}`),
        );
      },
    },
    ...noOpCommands,
  ],
};
