/**
 * OpenID Connect discovery, by which others can check the tokens of service accounts
 * (https://kubernetes.io/docs/tasks/configure-pod-container/configure-service-account/#service-account-issuer-discovery).
 */
import type { TLSSocket } from "node:tls";
import type { ApiCall, ApiContext } from "../context.ts";
import { sendBytes, sendJson } from "../http/respond.ts";

export const KEYS_PATH = "/openid/v1/jwks";

/** Serves `/.well-known/openid-configuration`. The keys are at the address at which the client reached this server. */
export function serveIssuer({ tokens }: ApiContext, { request, response }: ApiCall): void {
  const { localAddress, localPort } = request.socket as TLSSocket;
  sendJson(response, 200, {
    issuer: tokens.issuer,
    jwks_uri: `https://${localAddress}:${localPort}${KEYS_PATH}`,
    response_types_supported: ["id_token"],
    subject_types_supported: ["public"],
    id_token_signing_alg_values_supported: [tokens.verificationKey.alg],
  });
}

export const serveKeys = ({ tokens }: ApiContext, { response }: ApiCall): void =>
  sendBytes(response, 200, JSON.stringify({ keys: [tokens.verificationKey] }), "application/jwk-set+json");
