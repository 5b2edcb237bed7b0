/** A peer that sends whatever a test tells it to. */
import { until } from "@coracle/testing";
import { regtest } from "../../../src/consensus/params.ts";
import type { Transport } from "../../../src/p2p/net/transport.ts";
import { EncryptedChannel } from "../../../src/p2p/v2/encrypted-channel.ts";
import { type Channel, PlainChannel, type Protocol } from "../../../src/p2p/wire/channel.ts";
import { decodeMessage, encodePayload } from "../../../src/p2p/wire/messages.ts";
import type { Command, Message, MessageOf, VersionBody } from "../../../src/p2p/wire/types.ts";
import type { MemoryNet } from "./memory-net.ts";
import { PORT } from "./node.ts";

const address = { host: "0.0.0.0", port: 0, services: 9n };

export class RawPeer {
  readonly received: Message[] = [];
  isClosed = false;
  readonly #transport: Transport;
  readonly #channel: Channel;

  private constructor(transport: Transport, protocol: Protocol = "v1") {
    this.#transport = transport;
    const options = { magic: regtest.magic, write: (bytes: Buffer) => transport.write(bytes) };
    this.#channel =
      protocol === "v1" ? new PlainChannel(options) : new EncryptedChannel({ ...options, isInitiator: true });
  }

  /** Returns a peer that never reads. */
  static mute(transport: Transport): RawPeer {
    return new RawPeer(transport);
  }

  static async dial(net: MemoryNet, from: string, to: string, protocol?: Protocol): Promise<RawPeer> {
    const peer = new RawPeer(await net.transports(from).dial(to, PORT, new AbortController().signal), protocol);
    void peer.#read();
    return peer;
  }

  /** Dials and shakes hands. */
  static async greet(
    net: MemoryNet,
    from: string,
    to: string,
    more: Partial<VersionBody> = {},
    protocol?: Protocol,
  ): Promise<RawPeer> {
    const peer = await RawPeer.dial(net, from, to, protocol);
    peer.sendVersion({ nonce: BigInt(from.length) + 77n, ...more });
    await peer.expect("verack");
    peer.send({ command: "verack" });
    await peer.expect("ping");
    return peer;
  }

  sendVersion(more: Partial<VersionBody> = {}): void {
    this.send({
      command: "version",
      version: 70016,
      services: 9n,
      time: 0,
      receiver: address,
      sender: address,
      nonce: 77n,
      userAgent: "/raw/",
      height: 0,
      relay: true,
      ...more,
    });
  }

  send(message: Message): void {
    this.#channel.send(message.command, encodePayload(message));
  }

  sendBytes(bytes: Buffer): void {
    this.#transport.write(bytes);
  }

  /** Resolves with the first message of this command, once there is one. */
  async expect<C extends Command>(command: C): Promise<MessageOf<C>> {
    await until(() => this.received.some((message) => message.command === command), `a ${command}`);
    return this.received.find((message) => message.command === command) as MessageOf<C>;
  }

  close(): void {
    this.#transport.close();
  }

  async #read(): Promise<void> {
    for await (const chunk of this.#transport.chunks)
      for (const frame of this.#channel.receive(chunk)) {
        const message = decodeMessage(frame);
        if (message) this.received.push(message);
      }
    this.isClosed = true;
  }
}
