/** Reads a socket by lines or in chunks. It reads ahead, so the slower its caller is, the larger the chunks are. */
import type { Socket } from "node:net";
import { KvStoreError } from "../errors.ts";

const MAX_BUFFERED_BYTES = 1024 * 1024;
const MAX_LINE_BYTES = 64 * 1024;
/** Redis' own `repl-timeout`. A primary pings its replicas every ten seconds. */
const IDLE_TIMEOUT_MS = 60_000;

export class SocketReader {
  readonly #socket: Socket;
  readonly #peer: string;
  readonly #chunks: Buffer[] = [];
  #sizeBytes = 0;
  #failure: KvStoreError | undefined;
  #wake: (() => void) | undefined;

  /** `peer` begins the messages of errors. */
  constructor(socket: Socket, peer: string) {
    this.#socket = socket;
    this.#peer = peer;
    socket.on("data", (chunk: Buffer) => {
      this.#chunks.push(chunk);
      this.#sizeBytes += chunk.length;
      if (this.#sizeBytes >= MAX_BUFFERED_BYTES) socket.pause();
      this.#wake?.();
    });
    socket.on("error", (error) => this.#fail(`was cut off: ${error.message}`));
    socket.on("close", () => this.#fail("closed the connection"));
  }

  /** All that has arrived, and at least one byte. Rejects with `connection` at the end, or after a minute's silence. */
  async read(): Promise<Buffer> {
    while (this.#sizeBytes === 0) {
      if (this.#failure) throw this.#failure;
      // The socket's own timeout would be put off by what we write.
      const timer = setTimeout(() => this.#fail(`sent nothing for ${IDLE_TIMEOUT_MS / 1000} s`), IDLE_TIMEOUT_MS);
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      clearTimeout(timer);
    }
    this.#sizeBytes = 0;
    this.#socket.resume();
    return Buffer.concat(this.#chunks.splice(0));
  }

  /** Puts bytes back for the next read. */
  unread(bytes: Buffer): void {
    this.#chunks.unshift(bytes);
    this.#sizeBytes += bytes.length;
  }

  async readLine(): Promise<string> {
    let bytes = await this.read();
    while (!bytes.includes("\n")) {
      if (bytes.length > MAX_LINE_BYTES) throw new KvStoreError("protocol", `${this.#peer} sent a line without end.`);
      bytes = Buffer.concat([bytes, await this.read()]);
    }
    const end = bytes.indexOf("\n");
    this.unread(bytes.subarray(end + 1));
    return bytes.toString("latin1", 0, end).trim();
  }

  #fail(what: string): void {
    this.#failure ??= new KvStoreError("connection", `${this.#peer} ${what}.`);
    this.#socket.destroy();
    this.#wake?.();
  }
}
