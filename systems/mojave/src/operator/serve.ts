/** Serves the operator's calls (`client.ts`) on a socket in the sequencer's folder. */
import { rm } from "node:fs/promises";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { type PartFlags, parseAfter } from "@coracle/backup/member";
import { DamageError, damageIn } from "@coracle/base/integrity";
import { writeBackup } from "../backup/copy.ts";
import { writeSealedBlocks } from "../backup/sealed-blocks.ts";
import { codeOf, MojaveError, type MojaveErrorCode, messageOf } from "../errors.ts";
import { calls, type OperatorSources } from "./calls.ts";
import { type Answer, BACKUP, FAILURE_TRAILER, socketIn, textOf } from "./client.ts";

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
    if (incoming.url === BACKUP) return sendBackup(dir, incoming, response, sources);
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

/** Sends a backup. If it fails, the stream ends early, and a trailer says why. */
function sendBackup(
  dir: string,
  incoming: IncomingMessage,
  response: ServerResponse,
  { sequencer }: OperatorSources,
): void {
  const { guard } = sequencer;
  async function* chunks(): AsyncGenerator<Uint8Array> {
    const known = guard.problem();
    try {
      // Members that merely differ are copied: an operator needs both before choosing one.
      if (known && known.state !== "diverged") throw new DamageError(known);
      const { after, blocks }: PartFlags = JSON.parse((await textOf(incoming)) || "{}");
      yield* blocks ? writeSealedBlocks(dir, sequencer, blocks) : writeBackup(sequencer, parseAfter(after));
    } catch (error) {
      const damage = damageIn(error);
      if (damage && damage !== known) guard.onDamage(damage);
      response.addTrailers({ [FAILURE_TRAILER]: encodeURIComponent(messageOf(error)) });
    }
  }
  response.setHeader("trailer", FAILURE_TRAILER);
  pipeline(Readable.from(chunks()), response).catch(() => response.destroy());
}

async function answerTo(incoming: IncomingMessage, sources: OperatorSources): Promise<Answer> {
  const name = incoming.url?.slice(1) ?? "";
  const call = Object.hasOwn(calls, name) ? calls[name] : undefined;
  if (!call) throw new MojaveError("usage", `There is no call "${name.slice(0, 50)}".`);
  return { result: await call(sources, JSON.parse((await textOf(incoming)) || "{}")) };
}
