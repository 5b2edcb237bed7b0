/** Adds security headers to every answer, and refuses suspicious URLs. */
import type { FastifyInstance, FastifyReply } from "fastify";
import { BlockchainError } from "../errors.ts";

const MAX_URL_LENGTH = 2048;

/** Allows nothing from other sites and nothing inline. */
const contentPolicy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self' data:",
  "connect-src 'self'",
  "manifest-src 'self'",
  "base-uri 'none'",
  "form-action 'self'",
  "frame-ancestors 'none'",
].join("; ");

const securityHeaders: Readonly<Record<string, string>> = {
  "Content-Security-Policy": contentPolicy,
  "X-Content-Type-Options": "nosniff",
  "X-Frame-Options": "DENY",
  "Referrer-Policy": "no-referrer",
  "Cross-Origin-Opener-Policy": "same-origin",
  "Cross-Origin-Resource-Policy": "same-origin",
  "Permissions-Policy": "camera=(), geolocation=(), microphone=()",
};

/** Install this first, so that refused requests get the headers too. */
export function installSecurityHeaders(server: FastifyInstance): void {
  server.addHook("onRequest", async (request, reply) => {
    reply.headers(securityHeaders);
    if (isApi(request.url)) reply.header("Cache-Control", "no-store");
    const urlProblem = urlProblemIn(request.raw.url ?? "");
    if (urlProblem) throw new BlockchainError("bad-request", `the address has ${urlProblem}`);
  });
}

export const isApi = (url: string): boolean => /^\/(api|health|metrics)([/?-]|$)/i.test(url);

/**
 * Finds characters and sequences that a proxy and this server might interpret differently. No valid address of this
 * server contains any.
 */
function urlProblemIn(url: string): string | undefined {
  if (url.length > MAX_URL_LENGTH) return `more than ${MAX_URL_LENGTH} characters`;
  if (!url.startsWith("/")) return "no path";
  const path = url.split("?", 1)[0] ?? "";
  if (/[^!-[\]-~]|%(00|2f|5c|25)/i.test(path)) return "characters that a path may not have";
  // The router decodes these, so `/%61pi/...` would reach a route of the API without counting towards its rate limits.
  if (/%(2d|3\d|[46][1-9a-f]|[57][0-9a])/i.test(path)) return "a percent-encoded letter, digit or hyphen";
  if (path.includes("//") || /(^|\/)(\.|%2e){1,2}(\/|$)/i.test(path)) return "empty or relative segments";
  return undefined;
}

/** Takes a reply over from Fastify for an event stream. Fastify then sends none of its headers. */
export function hijack(reply: FastifyReply): void {
  reply.hijack();
  for (const [name, value] of Object.entries({ ...securityHeaders, ...reply.getHeaders() }))
    if (value !== undefined) reply.raw.setHeader(name, value);
}
