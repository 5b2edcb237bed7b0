/**
 * Detects from its first bytes whether an inbound peer uses the plaintext (v1) or encrypted (v2, BIP 324) transport.
 */
import { type Channel, type ChannelOptions, PlainChannel } from "../wire/channel.ts";
import { type Frame, VERSION_COMMAND } from "../wire/frame.ts";
import { EncryptedChannel } from "./encrypted-channel.ts";

export class InboundChannel implements Channel {
  readonly seemsV1Only = false;
  readonly #options: ChannelOptions;
  /** How every v1 connection begins. */
  readonly #v1Beginning: Buffer;
  /** What has arrived, as long as it could be the beginning of v1. */
  #received = Buffer.alloc(0);
  #channel: Channel | undefined;

  constructor(options: ChannelOptions) {
    this.#options = options;
    this.#v1Beginning = Buffer.concat([options.magic, VERSION_COMMAND]);
  }

  get protocol(): Channel["protocol"] {
    return this.#channel?.protocol ?? "detecting";
  }

  get sessionId(): Buffer | undefined {
    return this.#channel?.sessionId;
  }

  /** Must not be called before the peer's first message has arrived. */
  send(command: string, payload: Buffer): number {
    return this.#channel?.send(command, payload) ?? 0;
  }

  bytesOf(frame: Frame): number {
    return this.#channel?.bytesOf(frame) ?? 0;
  }

  receive(chunk: Buffer): Iterable<Frame> {
    if (this.#channel !== undefined) return this.#channel.receive(chunk);
    const received = Buffer.concat([this.#received, chunk]);
    const beginning = received.subarray(0, this.#v1Beginning.length);
    const isV1 = beginning.equals(this.#v1Beginning.subarray(0, beginning.length));
    const isCertain = !isV1 || beginning.length === this.#v1Beginning.length;
    this.#received = isCertain ? Buffer.alloc(0) : received;
    if (!isCertain) return [];
    this.#channel = isV1
      ? new PlainChannel(this.#options)
      : new EncryptedChannel({ ...this.#options, isInitiator: false });
    return this.#channel.receive(received);
  }
}
