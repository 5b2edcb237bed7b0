/** Serves the web UI: its built assets, and the same HTML page for every client-side route. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import fastifyStatic from "@fastify/static";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { notFound } from "./failures.ts";
import { object } from "./schemas.ts";
import { isApi } from "./security-headers.ts";

const NOT_BUILT = `<!doctype html>
<html lang="en"><meta charset="utf-8"><title>blockchain</title>
<p>The web pages of this node are not built. In the project's folder run: <code>npm run build:pages -w systems/blockchain</code>
<p>The API is here all the same: <a href="/swagger-ui">/swagger-ui</a>.
`;

/** `folder` is where the build of the pages is, or will be: they may be built while the server runs. */
export async function installPages(server: FastifyInstance, folder: string): Promise<void> {
  await server.register(fastifyStatic, { root: folder, serve: false });
  // Only plain file names are allowed, so nothing outside the folder can be requested. The assets' names change with
  // their content, so they may be cached for ever.
  server.get<{ Params: { file: string } }>(
    "/assets/:file",
    { schema: { hide: true, params: object({ file: { type: "string", pattern: "^[\\w-]+\\.[a-z0-9]+$" } }) } },
    (request, reply) => reply.sendFile(`assets/${request.params.file}`, { maxAge: 31_536_000_000, immutable: true }),
  );
  server.get("/favicon.svg", { schema: { hide: true } }, (_, reply) => reply.sendFile("favicon.svg"));
  const page = async (_: FastifyRequest, reply: FastifyReply) =>
    existsSync(join(folder, "index.html"))
      ? reply.sendFile("index.html", { cacheControl: false })
      : reply.status(503).type("text/html; charset=utf-8").send(NOT_BUILT);

  server.get("/", { schema: { hide: true } }, page);
  server.setNotFoundHandler(async (request, reply) => {
    // Only browsers that ask for a page get one. A probe or program must get an error for an unknown path.
    if (isPageAddress(request)) return page(request, reply);
    throw notFound(`${request.method} ${request.url.split("?", 1)[0]?.slice(0, 200)}`);
  });
}

/** Addresses of pages contain no dot. A path with a dot is a missing file. */
const isPageAddress = ({ method, url, headers }: FastifyRequest): boolean =>
  (method === "GET" || method === "HEAD") &&
  !isApi(url) &&
  !/[.]/.test(url.split("?", 1)[0] ?? "") &&
  (headers.accept ?? "").includes("text/html");
