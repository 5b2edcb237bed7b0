/**
 * IMPORT DIGEST runs the reads of a migration's comparison here, which saves a request and a reply for each. The client
 * reads for itself every key whose digest is not the source's, so another release's digests only cost time.
 */
import { fromLatin1 } from "../../buffers.ts";
import type { Words } from "../../rdb/commands.ts";
import { type ReadOptions, readDigest, textOfDigest } from "../../redis/digests.ts";
import { type Reply, ReplyError, SYNTAX_ERROR } from "../../reply.ts";
import { MAX_KEY_BYTES } from "../../store/keyspace.ts";
import { unlessLong } from "../../store/meter.ts";
import { mapInTurns } from "../../turns.ts";
import { checkPrimary } from "../access.ts";
import { type Args, answerRead, type ReadCommand, readCommand } from "../command.ts";
import { admitRead } from "../session/read-access.ts";
import type { Session } from "../session/session.ts";

/** A digest has about a kilobyte at most. */
const MAX_KEYS = 4096;
/** A key that takes more rounds of reads is left to the client. */
const MAX_ROUNDS = 8;
/** So many share one view of the data, and one limit of work. Beyond that limit, they are left to the client too. */
const CHUNK_KEYS = 16;

export async function digestKeys(session: Session, [withFields, time, ...keys]: Args): Promise<Reply> {
  const { backend, workLimits } = session.server;
  const options = { isLarge: false, hasFieldExpiry: String(withFields) === "1", expiredBy: Number(String(time)) };
  if (Number.isNaN(options.expiredBy)) return SYNTAX_ERROR;
  if (keys.length > MAX_KEYS) return new ReplyError(`ERR IMPORT DIGEST takes at most ${MAX_KEYS} keys`);
  const refusal = checkPrimary(backend) ?? (await admitRead(session));
  if (refusal) return refusal;
  const digesting = commandFor(session, options);
  const chunks = keys.flatMap((_, i) => (i % CHUNK_KEYS === 0 ? [keys.slice(i, i + CHUNK_KEYS)] : []));
  const digests = await mapInTurns(chunks, (chunk) => {
    const found = !backend.store.isRestoring && unlessLong(workLimits, () => session.runRead(digesting, chunk));
    return Array.isArray(found) ? found : chunk.map(() => null);
  });
  return checkPrimary(backend) ?? digests.flat();
}

const commandFor = ({ server }: Session, options: ReadOptions): ReadCommand =>
  readCommand({
    name: "import",
    arity: -2,
    keys: [1, -1, 1],
    summary: "Returns the digests of keys.",
    run(space, keys, cursors) {
      const read = (words: Words): Reply => {
        const args = words.slice(1).map((word) => (typeof word === "string" ? fromLatin1(word) : word));
        const found = server.findCommand(words[0] as string);
        const command = found?.kind === "read" ? found : found?.asRead?.(args);
        return command ? answerRead(command, space, args, cursors) : SYNTAX_ERROR;
      };
      return keys.map((key) => (key.length > MAX_KEY_BYTES ? null : digestKey(read, key, options)));
    },
  });

function digestKey(read: (words: Words) => Reply, key: Buffer, options: ReadOptions): Buffer | null {
  const reading = readDigest(key, options);
  let step = reading.next();
  for (let round = 0; !step.done; round++) {
    if (round === MAX_ROUNDS) return null;
    const replies = step.value.map(read);
    if (replies.some((reply) => reply instanceof ReplyError)) return null;
    step = reading.next(replies);
  }
  return fromLatin1(textOfDigest(step.value));
}
