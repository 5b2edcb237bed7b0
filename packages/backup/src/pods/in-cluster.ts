import { defined } from "@coracle/base";
import type { KubeConnection } from "@coracle/kube";
import type { BackupContext } from "../module.ts";
import { execWithStreams } from "./exec.ts";

/** `BackupContext.pipe` for a pod that runs commands in its neighbours. */
export const pipeThrough =
  (
    { server, namespace, tls, credentials }: KubeConnection,
    signal: AbortSignal,
    onOutput?: () => void,
  ): BackupContext["pipe"] =>
  async ({ name: pod, container }, command, streams) => {
    const options = defined({
      ca: (await tls.currentCa?.()) ?? tls.ca,
      cert: tls.cert,
      key: tls.key,
      servername: tls.serverName,
      rejectUnauthorized: !tls.insecureSkipVerify,
      headers: defined({ Authorization: await credentials.authorization() }),
    });
    const ended = await execWithStreams(
      { server, options },
      { namespace, pod, container, command, signal, onOutput, ...streams },
    );
    return { ...ended, said: ended.stderr }; // Former name
  };
