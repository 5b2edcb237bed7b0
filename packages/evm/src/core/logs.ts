/** Passes event logs to and from the memory of the EVM's WebAssembly module. */
import type { Hash, Log } from "../types.ts";
import type { CoreExports } from "../wasm/module.ts";
import type { MemoryView } from "./memory-view.ts";

/** The format of assembly/frame.ts: address in 32 bytes, number of topics, size of the data, topics, padded data. */
const HEAD_SIZE = 40;
const padded = (size: number) => (size + 7) & ~7;

export function writeLog(core: Pick<CoreExports, "logBuffer">, view: MemoryView, { address, topics, data }: Log): void {
  const dataAt = HEAD_SIZE + topics.length * 32;
  const at = core.logBuffer(dataAt + padded(data.length));
  view.writePadded(at, address);
  view.data.setUint32(at + 32, topics.length, true);
  view.data.setUint32(at + 36, data.length, true);
  for (const [index, topic] of topics.entries()) view.write(at + HEAD_SIZE + index * 32, topic);
  view.write(at + dataAt, data);
}

export function readLogs(core: Pick<CoreExports, "logsAt" | "logsEnd">, view: MemoryView): Log[] {
  const logs: Log[] = [];
  const start = core.logsAt();
  const end = start + core.logsEnd();
  for (let at = start; at < end;) {
    const topicsAt = at + HEAD_SIZE;
    const count = view.data.getUint32(at + 32, true);
    const size = view.data.getUint32(at + 36, true);
    const dataAt = topicsAt + count * 32;
    const topics: Hash[] = [];
    for (let topicAt = topicsAt; topicAt < dataAt; topicAt += 32) topics.push(view.read(topicAt, 32));
    logs.push({ address: view.readAddress(at), topics, data: view.read(dataAt, size) });
    at = dataAt + padded(size);
  }
  return logs;
}
