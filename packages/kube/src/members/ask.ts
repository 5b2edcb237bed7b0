/** Asks a pod through the API server's proxy. */

import type { Pod } from "kubernetes-types/core/v1.js";
import { type KubeClient, nameOf, servesTls } from "../index.ts";

const TIMEOUT_MS = 3000;

export function askPod(kube: KubeClient, pod: Pod, port: number, path: string): Promise<unknown> {
  const target = `${servesTls(pod, port) ? "https:" : ""}${nameOf(pod)}:${port}`;
  const proxy = `/api/v1/namespaces/${pod.metadata?.namespace}/pods/${target}/proxy`;
  return kube.raw({ method: "GET", path: proxy + path, timeoutMs: TIMEOUT_MS });
}
