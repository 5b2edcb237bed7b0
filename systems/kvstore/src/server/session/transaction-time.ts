/**
 * Time stands still in a transaction, as in Redis. Its operations are made when EXEC arrives, but run at the time of
 * their log entry, which is later if the disks are slow. So times to live are computed again for that time: otherwise a
 * key could expire between two of its commands.
 */
import { ReplyError } from "../../reply.ts";
import { encodeOperation, inDatabase, type Operation } from "../../store/encoding/entry.ts";
import type { MetadataWriter } from "../metadata.ts";
import type { QueuedCommand } from "./transaction.ts";

const WITH_TTL = /^(h?p?expire|[hmp]?setex|h?getex|increx)$/;

const maySetTtl = ({ command, args }: QueuedCommand): boolean =>
  command.name === "set" ? args.length > 2 : WITH_TTL.test(command.name);

/** `logged` are the commands of the transaction's operations, which follow its guards. */
export function withEntryTime(
  transaction: Operation,
  logged: readonly QueuedCommand[],
  operations: readonly Operation[],
  metadata: MetadataWriter,
): Operation {
  const first = logged.findIndex(maySetTtl);
  if (first < 0 || first === logged.length - 1) return transaction;
  const args = [...transaction.args];
  const setTime = (now: number): void => {
    for (const [index, item] of logged.entries()) {
      if (item.command.kind !== "write" || !maySetTtl(item)) continue;
      const database = operations[index]?.database ?? 0;
      const operation = item.command.plan(item.args, now, metadata, database);
      if (!(operation instanceof ReplyError))
        args[args.length - logged.length + index] = encodeOperation(inDatabase(operation, database));
    }
  };
  return { code: transaction.code, args, setTime };
}
