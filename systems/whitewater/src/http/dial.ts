/** Connects to other members over HTTP: sends a membership request, or upgrades a connection to Raft's protocol. */
import { setMaxListeners } from "node:events";
import { Agent, type ClientRequest, request as httpRequest, type RequestOptions } from "node:http";
import { request as httpsRequest } from "node:https";
import type { Duplex } from "node:stream";
import type { PeerCertificate } from "node:tls";
import { messageOf, WhitewaterError } from "../errors.ts";
import { parsePodReport } from "../membership/parse.ts";
import type { BootstrapRequest, PodReport } from "../membership/types.ts";
import { isAllowed } from "./allowed-names.ts";
import { type MessageMacs, macHeader, macIn, noMacs } from "./message-macs.ts";
import { INSTALL_PATH, INSTALL_PROTOCOL, PEER_PATH, RAFT_PATH, RAFT_PROTOCOL } from "./peer-paths.ts";
import { readTls, type TlsFiles } from "./tls.ts";

/** A report names every member at most twice. */
const MAX_REPORT_BYTES = 1 << 20;
const REQUEST_TIMEOUT_MS = 1500;
const DIAL_TIMEOUT_MS = 2000;

function open(address: string, tls: TlsFiles | undefined, options: RequestOptions): ClientRequest {
  // A pod asks all addresses that it knows at once, with one signal.
  if (options.signal) setMaxListeners(0, options.signal);
  const { hostname, port } = new URL(`http://${address}`);
  const requestOptions = { host: hostname.replace(/^\[|\]$/g, ""), port, ...options };
  if (!tls) return httpRequest({ ...requestOptions, agent: new Agent({ keepAlive: false }) });
  // The address is not compared with the certificate, because pods change their addresses.
  const checkServerIdentity = (_: string, certificate: PeerCertificate): Error | undefined =>
    isAllowed(tls.allowed, certificate)
      ? undefined
      : new WhitewaterError("unreachable", "its certificate has none of the names that members may have");
  return httpsRequest({ ...requestOptions, ...readTls(tls), checkServerIdentity, agent: false });
}

/**
 * Ends a request that takes too long; the returned function removes that limit. Uses a timer, because
 * `AbortSignal.timeout` combined with another signal may be collected as garbage before it fires. And a connection to
 * an address that no longer exists may never fail by itself.
 */
function setDeadline(request: ClientRequest, address: string, ms: number): () => void {
  const onTimeout = (): void =>
    void request.destroy(new WhitewaterError("unreachable", `${address}: no answer in ${ms} ms`));
  const timer = setTimeout(onTimeout, ms);
  return () => clearTimeout(timer);
}

const unreachable = (address: string, cause: unknown): WhitewaterError =>
  new WhitewaterError("unreachable", `${address}: ${messageOf(cause)}`, { cause });

/** Sends a membership request. Rejects with `unreachable` (also if the reply's MAC is invalid) or `malformed`. */
export async function askMembership(
  address: string,
  bootstrapRequest: BootstrapRequest,
  tls: TlsFiles | undefined,
  signal: AbortSignal,
  macs: MessageMacs = noMacs,
): Promise<PodReport> {
  const body = JSON.stringify(bootstrapRequest);
  const text = await new Promise<string>((resolve, reject) => {
    const fail = (error: unknown): void => reject(unreachable(address, error));
    const headers = {
      "content-type": "application/json",
      "content-length": Buffer.byteLength(body),
      ...macHeader(macs.make("asker", body)),
    };
    const request = open(address, tls, { method: "POST", path: PEER_PATH, headers, signal });
    request.once("close", setDeadline(request, address, REQUEST_TIMEOUT_MS));
    request.on("error", fail);
    request.on("response", (response) => {
      let received = "";
      response.setEncoding("utf8").on("data", (chunk: string) => {
        received += chunk;
        if (received.length > MAX_REPORT_BYTES)
          response.destroy(new WhitewaterError("malformed", "a report without end"));
      });
      response.on("error", fail);
      response.on("end", () => {
        if (response.statusCode !== 200) fail(received.slice(0, 200));
        else if (!macs.isValid(macIn(response.headers), "answerer", body, received))
          fail("its answer is not a member's");
        else resolve(received);
      });
    });
    request.end(body);
  });
  return parsePodReport(JSON.parse(text));
}

/** Opens a connection on which both sides use Raft's protocol. Rejects with `unreachable`. */
export async function dialRaft(address: string, tls: TlsFiles | undefined, signal: AbortSignal): Promise<Duplex> {
  const headers = { connection: "Upgrade", upgrade: RAFT_PROTOCOL };
  return upgraded(address, open(address, tls, { path: RAFT_PATH, headers, signal }));
}

/** The same for the backup agent, which has only the CA's certificate. It proves the members' secret afterwards. */
export async function dialInstaller(
  address: string,
  ca: string | Buffer | undefined,
  signal: AbortSignal,
): Promise<Duplex> {
  const options = { path: INSTALL_PATH, headers: { connection: "Upgrade", upgrade: INSTALL_PROTOCOL }, signal };
  if (ca === undefined) return upgraded(address, open(address, undefined, options));
  const tls = { ca, checkServerIdentity: () => undefined, agent: false };
  return upgraded(address, httpsRequest(`https://${address}`, { ...options, ...tls }));
}

function upgraded(address: string, request: ClientRequest): Promise<Duplex> {
  return new Promise((resolve, reject) => {
    const fail = (error: unknown): void => reject(unreachable(address, error));
    const clearDeadline = setDeadline(request, address, DIAL_TIMEOUT_MS);
    request.once("close", clearDeadline);
    request.on("error", fail);
    request.on("response", (response) => {
      response.resume();
      request.destroy();
      fail(new WhitewaterError("unreachable", `it answered ${response.statusCode}`));
    });
    request.on("upgrade", (_, socket, head) => {
      clearDeadline();
      if (head.length > 0) socket.unshift(head);
      resolve(socket);
    });
    request.end();
  });
}
