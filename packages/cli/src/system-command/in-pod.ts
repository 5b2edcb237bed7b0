/** Runs a system's command in one of its pods. */

import { PassThrough, type Writable } from "node:stream";
import { escapeControls } from "@coracle/base/quote";
import { isPodReady, type KubeClient, resources } from "@coracle/kube";
import type { KubeConfig } from "@kubernetes/client-node";
import { officialConfig } from "../connection/connect.ts";
import { exitCodeOf } from "../connection/pod-streams.ts";
import type { InPod } from "../deployment/shell-rule.ts";
import { CliError } from "../errors.ts";
import type { Home } from "../home.ts";

/** A file or a pipe may get a backup, which must stay as it is. */
const escapedOnTerminal = (stream: NodeJS.WriteStream): Writable =>
  stream.isTTY
    ? new PassThrough({ encoding: "utf8" }).on("data", (text: string) => stream.write(escapeControls(text)))
    : stream;

/** Resolves with the exit code. Undefined if no pod is ready. */
export async function runInPod(
  home: Home,
  kube: KubeClient,
  namespace: string,
  { selector, container }: InPod,
  command: readonly string[],
): Promise<number | undefined> {
  const { items } = await kube.list(resources.pods, { namespace, labelSelector: selector });
  const pod = items.find(isPodReady)?.metadata?.name;
  if (pod === undefined) return undefined;
  const { Exec } = await import("@kubernetes/client-node/dist/exec.js");
  const exec = new Exec((await officialConfig({ home, context: undefined })) as KubeConfig);
  return await new Promise((resolve, reject) => {
    const fail = ({ message }: Partial<Error>): void =>
      reject(new CliError(`${command.join(" ")} could not be run in ${namespace}/${pod}: ${message ?? "refused"}.`));
    exec
      .exec(
        namespace,
        pod,
        container,
        [...command],
        escapedOnTerminal(process.stdout),
        escapedOnTerminal(process.stderr),
        null,
        false,
        (status) => resolve(exitCodeOf(status)),
      )
      .then((socket) => socket.on("close", () => fail({ message: "the pod ended" })), fail);
  });
}
