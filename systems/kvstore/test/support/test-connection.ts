/**
 * One client's connection, which stays open. It collects answers in order, and messages that the server sends unasked.
 */
import { connect, type Socket } from "node:net";
import { wordsOf } from "./conversation.ts";
import { flat, framesIn } from "./frames.ts";
import { resp } from "./raw.ts";

const MARK = /^\$4 mark$|\$4 pong, \$4 mark|^-ERR WATCH inside MULTI/;

export class TestConnection implements Disposable {
  /** Everything that arrived since the last call, pushes included. */
  readonly #heard: string[] = [];
  readonly #socket: Socket;
  #text = "";
  #isQueueing = false;
  #wake: (() => void) | undefined;
  isClosed = false;

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.setEncoding("latin1");
    socket.on("data", (text) => this.#hear(String(text)));
    socket.on("error", () => {});
    socket.on("close", () => {
      this.isClosed = true;
      this.#wake?.();
    });
  }

  static open(port: number): Promise<TestConnection> {
    return new Promise((resolve, reject) => {
      const socket = connect({ port, host: "127.0.0.1", noDelay: true }, () => resolve(new TestConnection(socket)));
      socket.once("error", reject);
    });
  }

  /** Commands with `; ` between them are sent together. */
  send(line: string): void {
    this.#socket.write(Buffer.concat(line.split("; ").map((command) => resp(...wordsOf(command)))));
  }

  /**
   * Sends the line, and then a command whose answer is known. Resolves with everything that arrived before that answer,
   * pushes included.
   */
  async sendLine(line: string): Promise<string[]> {
    this.send(line);
    if (/^(multi|exec|discard)$/.test(line)) this.#isQueueing = line === "multi";
    this.send(this.#isQueueing ? "watch own:mark" : "ping mark");
    for (;;) {
      const at = this.#heard.findIndex((answer) => MARK.test(answer));
      if (at >= 0) return this.#heard.splice(0, at + 1).slice(0, -1);
      if (this.isClosed) return [...this.#heard.splice(0), "closed"];
      await this.#more();
    }
  }

  /** Resolves once the server has ended the connection. */
  async closed(): Promise<void> {
    while (!this.isClosed) await this.#more();
  }

  [Symbol.dispose](): void {
    this.#socket.destroy();
  }

  #more(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  #hear(text: string): void {
    this.#text += text;
    try {
      this.#heard.push(...framesIn(this.#text).map(flat));
      this.#text = "";
    } catch {
      // The rest has not arrived yet.
    }
    this.#wake?.();
  }
}
