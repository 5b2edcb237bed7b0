/**
 * Serves one file through FUSE (`linux/fuse.h`), for limited-disk.ts. It counts each read and write, and delays it as the
 * limits demand. The thread ends when the file is unmounted.
 */
import { closeSync, fstatSync, openSync, readSync, writeSync } from "node:fs";
import { constants } from "node:os";
import { workerData } from "node:worker_threads";
import { MAX_OPERATION_BYTES, SHARED, type ThreadData } from "./limited-disk.ts";

const { fuse, image, shared } = workerData as ThreadData;
const OPCODES = { GETATTR: 3, OPEN: 14, READ: 15, WRITE: 16, INIT: 26 };
const [REQUEST_HEADER_BYTES, REPLY_HEADER_BYTES, WRITE_HEADER_BYTES] = [40, 16, 40];
const [BIG_WRITES, MAX_PAGES, DIRECT_IO] = [1 << 5, 1 << 22, 1];
/** The disk makes up for so much idle time, since this thread may wait for a core. */
const BURST_MS = 100;

const file = openSync(image, "r+");
const request = Buffer.alloc(2 * MAX_OPERATION_BYTES);
const reply = Buffer.alloc(2 * MAX_OPERATION_BYTES);
const [input, output] = [request.subarray(REQUEST_HEADER_BYTES), reply.subarray(REPLY_HEADER_BYTES)];
const never = new Int32Array(new SharedArrayBuffer(4));
let [operationsDueAt, bytesDueAt] = [0, 0];

/** Returns the offset and the length. */
function admit(counter: number): [number, number] {
  const [length, now] = [input.readUInt32LE(16), performance.now()];
  operationsDueAt = Math.max(operationsDueAt, now - BURST_MS) + 1000 / shared[SHARED.maxOperations]!;
  bytesDueAt = Math.max(bytesDueAt, now - BURST_MS) + (1000 * length) / shared[SHARED.maxBytes]!;
  const waitMs = Math.max(operationsDueAt, bytesDueAt) - now;
  if (waitMs >= 1) Atomics.wait(never, 0, 0, waitMs);
  shared[counter]!++;
  shared[SHARED.bytes]! += length;
  return [Number(input.readBigUInt64LE(8)), length];
}

/** Writes a structure of 32-bit fields, by their offsets, and returns its size. */
function struct(sizeBytes: number, fields: Record<number, number>): number {
  output.fill(0, 0, sizeBytes);
  for (const [offset, value] of Object.entries(fields)) output.writeUInt32LE(value, Number(offset));
  return sizeBytes;
}

/** Each returns the length of its output. */
const HANDLERS: Record<number, () => number> = {
  [OPCODES.INIT]: () =>
    struct(64, { 0: 7, 4: 31, 12: BIG_WRITES | MAX_PAGES, 20: MAX_OPERATION_BYTES, 28: MAX_OPERATION_BYTES / 4096 }),
  [OPCODES.GETATTR]: () => {
    const { size, mode } = fstatSync(file);
    return struct(104, { 0: 86_400, 16: 1, 24: size % 2 ** 32, 28: Math.floor(size / 2 ** 32), 76: mode, 80: 1 });
  },
  [OPCODES.OPEN]: () => struct(16, { 8: DIRECT_IO }),
  [OPCODES.READ]: () => {
    const [offset, length] = admit(SHARED.reads);
    return readSync(file, output, 0, length, offset);
  },
  [OPCODES.WRITE]: () => {
    const [offset, length] = admit(SHARED.writes);
    output.writeBigUInt64LE(BigInt(writeSync(file, input, WRITE_HEADER_BYTES, length, offset)));
    return 8;
  },
};

try {
  while (readSync(fuse, request) > 0) {
    const handler = HANDLERS[request.readUInt32LE(4)];
    const length = REPLY_HEADER_BYTES + (handler?.() ?? 0);
    reply.writeUInt32LE(length, 0);
    reply.writeInt32LE(handler ? 0 : -constants.errno.ENOSYS, 4);
    request.copy(reply, 8, 8, 16);
    writeSync(fuse, reply, 0, length);
  }
} catch (error) {
  if (!["ENODEV", "ECONNABORTED", "ENOENT"].includes((error as NodeJS.ErrnoException).code ?? "")) throw error;
} finally {
  // Whoever waits for the disk then gets an error.
  closeSync(fuse);
  closeSync(file);
}
