/** Asks a member through a forwarded port: members begin work only for requests from their own pod. */
import { once } from "node:events";
import { request as httpRequest, type IncomingMessage } from "node:http";
import { request as httpsRequest } from "node:https";
import { oneLine, oneLineEach } from "@coracle/base/quote";
import { nameOf, servesTls } from "@coracle/kube";
import { CliError } from "../errors.ts";
import type { OfficialConfig } from "./connect.ts";
import type { DataPod } from "./data-pods.ts";
import { forwardPorts } from "./pod-streams.ts";

const TIMEOUT_MS = 10_000;
const MAX_ANSWER_LENGTH = 4 << 20;

export interface MemberPort {
  /** Resolves with the parsed JSON. */
  ask<T>(method: "GET" | "POST", path: string): Promise<T>;
  close(): void;
}

/** `feature` names what an older version lacks if it does not know the path. */
export async function openMemberPort(
  config: OfficialConfig,
  { pod, port }: DataPod,
  feature: string,
): Promise<MemberPort> {
  const name = nameOf(pod);
  const forwarder = await forwardPorts(config, pod.metadata?.namespace ?? "", [name], port);
  const request = servesTls(pod, port) ? httpsRequest : httpRequest;
  return {
    ask: async (method, path) => {
      // The API server has chosen the pod, whose certificate does not name the forwarded address.
      const options = { ...forwarder.reach(name, port), method, path, rejectUnauthorized: false };
      const sent = request({ ...options, signal: AbortSignal.timeout(TIMEOUT_MS) }).on("error", () => {});
      const [response] = await once(sent.end(), "response");
      return oneLineEach(JSON.parse(await bodyOf(response, feature)));
    },
    close: forwarder.stop,
  };
}

async function bodyOf(response: IncomingMessage, feature: string): Promise<string> {
  let body = "";
  for await (const chunk of response.setEncoding("utf8")) {
    body += chunk;
    if (body.length > MAX_ANSWER_LENGTH) throw new CliError("the answer is too large");
  }
  const { statusCode = 0 } = response;
  // A POST to an unknown path gets 405.
  if (statusCode === 404 || statusCode === 405) throw new CliError(`it is starting, or its version has no ${feature}`);
  if (statusCode >= 300) throw new CliError(`HTTP ${statusCode}: ${oneLine(body.trim().slice(0, 200))}`);
  return body;
}
