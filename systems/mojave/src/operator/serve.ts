/** Serves the operator's calls (`client.ts`) on a socket in the sequencer's folder. */
import { rm } from "node:fs/promises";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { writeBackup } from "../backup/copy.ts";
import { codeOf, MojaveError, type MojaveErrorCode, messageOf } from "../errors.ts";
import { calls, type OperatorSources } from "./calls.ts";
import { type Answer, BACKUP, socketIn, textOf } from "./client.ts";

export interface OperatorServer {
  stop(): Promise<void>;
}

/**
 * Serves calls on a socket in this folder. Removes a socket that a killed process left there, so no other process may
 * be using the folder.
 */
export async function serveOperator(dir: string, sources: OperatorSources): Promise<OperatorServer> {
  const path = socketIn(dir);
  const server = createServer((incoming, response) => {
    if (incoming.url === BACKUP) return sendBackup(response, sources);
    answerTo(incoming, sources)
      .catch((error: unknown): Answer => {
        const code = (codeOf(error) ?? "refused") as MojaveErrorCode;
        return { error: { code, message: messageOf(error) } };
      })
      .then((answer) => response.end(JSON.stringify(answer)));
  });
  await rm(path, { force: true });
  await new Promise<void>((done, reject) => {
    server.once("error", reject);
    server.listen(path, done);
  });
  return {
    stop: () =>
      new Promise((done) => {
        server.close(() => done());
        server.closeAllConnections();
      }),
  };
}

/** Sends a backup. If it fails, the connection is cut, so that the other side notices. */
function sendBackup(response: ServerResponse, { sequencer }: OperatorSources): void {
  pipeline(Readable.from(writeBackup(sequencer)), response).catch(() => response.destroy());
}

async function answerTo(incoming: IncomingMessage, sources: OperatorSources): Promise<Answer> {
  const name = incoming.url?.slice(1) ?? "";
  const call = Object.hasOwn(calls, name) ? calls[name] : undefined;
  if (!call) throw new MojaveError("usage", `There is no call "${name.slice(0, 50)}".`);
  return { result: await call(sources, JSON.parse((await textOf(incoming)) || "{}")) };
}
