/** An imitation of wget, with the messages of busybox's version. */
import { createWriteStream } from "node:fs";
import http from "node:http";
import https from "node:https";
import { basename } from "node:path";
import { pipeline } from "node:stream/promises";
import { parseArgs } from "node:util";
import { reasonOf, resolveTarget } from "./dial.ts";
import { type BuiltInProgram, printError, UsageError } from "./types.ts";

const options = {
  quiet: { type: "boolean", short: "q" },
  "output-document": { type: "string", short: "O" },
  "directory-prefix": { type: "string", short: "P" },
  timeout: { type: "string", short: "T" },
  tries: { type: "string", short: "t" },
  spider: { type: "boolean" },
  "server-response": { type: "boolean", short: "S" },
  "no-verbose": { type: "boolean" },
  continue: { type: "boolean", short: "c" },
  header: { type: "string", multiple: true },
  "post-data": { type: "string" },
  "user-agent": { type: "string", short: "U" },
  "no-check-certificate": { type: "boolean" },
} as const;

const parse = (args: readonly string[]) => parseArgs({ args: [...args], options, allowPositionals: true });

type Values = ReturnType<typeof parse>["values"];

const MAX_REDIRECTS = 5;
const DEFAULT_TIMEOUT_SECONDS = 900;

/** The reason why the download failed. It is printed after `wget: `. */
class DownloadError extends Error {
  override readonly name = "DownloadError";
}

export const wget: BuiltInProgram = {
  async run(args) {
    // GNU's wget accepts `-nv`, which parseArgs would read as two options.
    const { values, positionals } = parse(args.map((arg) => (arg === "-nv" ? "--no-verbose" : arg)));
    if (positionals.length === 0) throw new UsageError("missing URL");
    try {
      for (const url of positionals)
        await download(new URL(/^https?:/.test(url) ? url : `http://${url}`), values, MAX_REDIRECTS);
      return 0;
    } catch (error) {
      printError(`wget: ${error instanceof DownloadError ? error.message : reasonOf(error)}`);
      return 1;
    }
  },
};

async function download(url: URL, values: Values, redirects: number): Promise<void> {
  const port = Number(url.port || (url.protocol === "https:" ? 443 : 80));
  const target = await resolveTarget(url.hostname, port);
  const report = (line: string): void => void (values.quiet || printError(line));
  report(`Connecting to ${url.host} (${target.address}:${port})`);
  const response = await request(url, values).catch((error: unknown) => {
    if (error instanceof DownloadError) throw error;
    throw new DownloadError(`can't connect to remote host (${target.address}): ${reasonOf(error)}`);
  });
  const { statusCode = 0, headers } = response;
  const status = `HTTP/${response.httpVersion} ${statusCode} ${response.statusMessage}`;
  if (values["server-response"]) for (const line of [status, ...headerLines(response)]) printError(`  ${line}`);
  if (statusCode >= 300 && statusCode < 400 && headers.location) {
    response.resume();
    if (redirects === 0) throw new DownloadError("too many redirections");
    return await download(new URL(headers.location, url), values, redirects - 1);
  }
  if (statusCode < 200 || statusCode >= 300) {
    response.destroy();
    throw new DownloadError(`server returned error: ${status}`);
  }
  if (values.spider) {
    response.destroy();
    report("remote file exists");
  } else await save(response, url, values, report);
}

const headerLines = ({ rawHeaders }: http.IncomingMessage): string[] =>
  rawHeaders.flatMap((name, index) => (index % 2 === 0 ? [`${name}: ${rawHeaders[index + 1]}`] : []));

function request(url: URL, values: Values): Promise<http.IncomingMessage> {
  const body = values["post-data"];
  const given = (values.header ?? []).map((line) => line.split(/:\s*(.*)/, 2) as [string, string]);
  const headers = {
    "User-Agent": values["user-agent"] ?? "Wget",
    Connection: "close",
    ...(body !== undefined && { "Content-Type": "application/x-www-form-urlencoded" }),
    ...Object.fromEntries(given),
  };
  const timeout = Number(values.timeout ?? DEFAULT_TIMEOUT_SECONDS) * 1000;
  const method = body === undefined ? (values.spider ? "HEAD" : "GET") : "POST";
  const client = url.protocol === "https:" ? https : http;
  return new Promise((resolve, reject) => {
    const call = client.request(url, { method, headers, timeout, rejectUnauthorized: false }, resolve);
    call.on("timeout", () => call.destroy(new DownloadError("download timed out")));
    call.on("error", reject);
    call.end(body);
  });
}

async function save(
  response: http.IncomingMessage,
  url: URL,
  values: Values,
  report: (line: string) => void,
): Promise<void> {
  const file =
    values["output-document"] ?? `${values["directory-prefix"] ?? "."}/${basename(url.pathname) || "index.html"}`;
  if (file === "-") return await pipeline(response, process.stdout, { end: false });
  report(`saving to '${file.replace(/^\.\//, "")}'`);
  await pipeline(response, createWriteStream(file));
  report(`'${file.replace(/^\.\//, "")}' saved`);
}
