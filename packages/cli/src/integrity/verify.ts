/** Verifies a running system through forwarded ports: members start a check only for requests from their own pod. */
import { once } from "node:events";
import { request as httpRequest, type IncomingMessage } from "node:http";
import { request as httpsRequest } from "node:https";
import { INTEGRITY_PATH, VERIFY_PATH } from "@coracle/base/integrity";
import { type Verification, type VerifyOptions, type VerifyTarget, verifyMembers } from "@coracle/drill";
import { nameOf, servesTls } from "@coracle/kube";
import { type OfficialConfig, officialConfig } from "../connect.ts";
import { type DataPod, dataPodsOf } from "../data-pods.ts";
import { podsOf, type SystemDeployment } from "../deployment.ts";
import { CliError } from "../errors.ts";
import type { ClusterRef } from "../hints.ts";
import { forwardPorts } from "../pod-streams.ts";
import { type SalvageCommands, salvageCommands } from "./lost-majority.ts";

const TIMEOUT_MS = 10_000;
const MAX_ANSWER_LENGTH = 4 << 20;

export interface DeploymentVerification extends Verification {
  /** Only with `lostMajority`. */
  readonly salvage?: SalvageCommands;
}

/** Checks and compares the pods that the system has now. */
export async function verifyDeployment(
  deployment: SystemDeployment,
  clusterRef: ClusterRef,
  options: VerifyOptions,
): Promise<DeploymentVerification> {
  const config = await officialConfig(clusterRef);
  const pods = dataPodsOf(deployment.system.integrity, await podsOf(deployment));
  const targets = await Promise.all(pods.map((pod) => openTarget(config, pod)));
  try {
    const result = await verifyMembers(targets, options);
    const salvage = result.lostMajority && salvageCommands(pods, clusterRef);
    return { ...result, ...(salvage && { salvage }) };
  } finally {
    for (const target of targets) target.close();
  }
}

async function openTarget(config: OfficialConfig, { pod, port }: DataPod): Promise<VerifyTarget & { close(): void }> {
  const name = nameOf(pod);
  const forwarder = await forwardPorts(config, pod.metadata?.namespace ?? "", [name], port);
  const request = servesTls(pod, port) ? httpsRequest : httpRequest;
  const ask = async (method: string, path: string) => {
    // The API server has chosen the pod, whose certificate does not name the forwarded address.
    const options = { ...forwarder.reach(name, port), method, path, rejectUnauthorized: false };
    const sent = request({ ...options, signal: AbortSignal.timeout(TIMEOUT_MS) }).on("error", () => {});
    const [response] = await once(sent.end(), "response");
    return JSON.parse(await bodyOf(response));
  };
  return {
    name,
    report: () => ask("GET", INTEGRITY_PATH),
    requestCheck: () => ask("POST", VERIFY_PATH),
    close: forwarder.stop,
  };
}

async function bodyOf(response: IncomingMessage): Promise<string> {
  let body = "";
  for await (const chunk of response.setEncoding("utf8")) {
    body += chunk;
    if (body.length > MAX_ANSWER_LENGTH) throw new CliError("the answer is too large");
  }
  const { statusCode = 0 } = response;
  if (statusCode === 404) throw new CliError("it is starting, or its version has no scrubber");
  if (statusCode >= 300) throw new CliError(`HTTP ${statusCode}: ${body.trim().slice(0, 200)}`);
  return body;
}
