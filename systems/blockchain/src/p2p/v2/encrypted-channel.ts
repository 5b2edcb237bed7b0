/**
 * BIP 324's encrypted channel. Each side sends its public key and some random bytes, called garbage, so that the stream
 * has no beginning that could be recognised. With the other side's key, it derives the secrets of the session. It then
 * ends its garbage with a terminator that only these two nodes know, and goes on with packets. The first packet
 * authenticates the garbage.
 */
import { randomBytes, randomInt } from "node:crypto";
import { P2pError } from "../errors.ts";
import { LIMITS } from "../limits.ts";
import { ByteQueue } from "../wire/byte-queue.ts";
import type { Channel, ChannelOptions } from "../wire/channel.ts";
import { type Frame, VERSION_COMMAND } from "../wire/frame.ts";
import { frameOf, LONG_TYPE_BYTES, typeOf } from "./contents.ts";
import { createKeyPair, type KeyPair, PUBLIC_KEY_BYTES, sessionKeys, TERMINATOR_BYTES } from "./keys.ts";
import { EXTRA_BYTES, LENGTH_BYTES, type Packet, PacketOpener, PacketSealer } from "./packets.ts";

const MAX_GARBAGE = 4095;
/**
 * How much garbage this node sends at most. The protocol allows more. But bcoin, which speaks only v1, counts every 24
 * bytes that it does not understand as an offence, and bans an address after ten.
 */
const MAX_GARBAGE_SENT = 128;
const MAX_CONTENTS = LONG_TYPE_BYTES + LIMITS.payloadBytes;
const EMPTY: Buffer = Buffer.alloc(0);

export interface EncryptedChannelOptions extends ChannelOptions {
  /** Whether this node opened the connection. */
  readonly isInitiator: boolean;
  readonly keyPair?: KeyPair;
  readonly garbage?: Buffer;
}

/** What exists once the peer's key has arrived. */
interface Session {
  readonly id: Buffer;
  readonly sealer: PacketSealer;
  readonly opener: PacketOpener;
  /** The bytes that end the peer's garbage. */
  readonly terminator: Buffer;
}

export class EncryptedChannel implements Channel {
  readonly #options: EncryptedChannelOptions;
  readonly #keyPair: KeyPair;
  readonly #garbage: Buffer;
  readonly #received = new ByteQueue();
  /** Messages that wait for the peer's key. This node sends only `version` so early. */
  #waiting: Frame[] = [];
  #hasAnswer = false;
  #session: Session | undefined;
  #hasTerminator = false;
  /** The peer's garbage, which its next packet authenticates. */
  #associated: Buffer = EMPTY;
  /** The length of the packet that is arriving. */
  #contentsBytes: number | undefined;
  /** Whether the peer's version packet has shown that it has the same keys. */
  #isOpen = false;

  constructor(options: EncryptedChannelOptions) {
    this.#options = options;
    this.#keyPair = options.keyPair ?? createKeyPair();
    this.#garbage = options.garbage ?? randomBytes(randomInt(MAX_GARBAGE_SENT + 1));
    options.write(Buffer.concat([this.#keyPair.publicKey, this.#garbage]));
  }

  get protocol(): "detecting" | "v2" {
    return this.#isOpen ? "v2" : "detecting";
  }

  get sessionId(): Buffer | undefined {
    return this.#isOpen ? this.#session?.id : undefined;
  }

  get seemsV1Only(): boolean {
    return this.#options.isInitiator && !this.#hasAnswer;
  }

  send(command: string, payload: Buffer): number {
    if (this.#session === undefined) this.#waiting.push({ command, payload });
    else this.#options.write(this.#session.sealer.seal(typeOf(command), payload));
    return this.bytesOf({ command, payload });
  }

  bytesOf({ command, payload, fault }: Frame): number {
    const typeBytes = fault === undefined ? typeOf(command).length : 0;
    return LENGTH_BYTES + typeBytes + payload.length + EXTRA_BYTES;
  }

  *receive(chunk: Buffer): Generator<Frame> {
    this.#received.append(chunk);
    this.#session ??= this.#takeKey();
    if (this.#session === undefined || !this.#skipGarbage(this.#session)) return;
    for (;;) {
      const packet = this.#takePacket(this.#session);
      if (packet === undefined) return;
      if (packet.isDecoy) continue;
      const frame = this.#isOpen ? frameOf(packet.contents) : undefined;
      // The first packet is the version packet. Its contents are reserved for later versions.
      this.#isOpen = true;
      if (frame !== undefined) yield frame;
    }
  }

  #takeKey(): Session | undefined {
    const { isInitiator, magic, write } = this.#options;
    this.#refuseV1();
    if (this.#received.length < PUBLIC_KEY_BYTES) return undefined;
    const keys = sessionKeys(this.#keyPair, this.#received.take(PUBLIC_KEY_BYTES), isInitiator, magic);
    this.#keyPair.privateKey.fill(0);
    const sealer = new PacketSealer(keys.send);
    write(Buffer.concat([keys.sendTerminator, sealer.seal(EMPTY, EMPTY, { associated: this.#garbage })]));
    for (const { command, payload } of this.#waiting) write(sealer.seal(typeOf(command), payload));
    this.#waiting = [];
    return { id: keys.sessionId, sealer, opener: new PacketOpener(keys.receive), terminator: keys.receiveTerminator };
  }

  /** Notices a peer that answers in v1, or one that dialled this node with v1 for another network. */
  #refuseV1(): void {
    const { isInitiator, magic } = this.#options;
    const first = this.#received.peek(magic.length + VERSION_COMMAND.length);
    if (first.length < magic.length) return;
    if (isInitiator && first.subarray(0, magic.length).equals(magic))
      throw new P2pError("unsuitable", "the peer speaks only v1");
    if (!isInitiator && first.subarray(magic.length).equals(VERSION_COMMAND))
      throw new P2pError("unsuitable", "the peer speaks for another network");
    this.#hasAnswer = true;
  }

  /** Returns false until all of the peer's garbage has arrived. */
  #skipGarbage({ terminator }: Session): boolean {
    if (this.#hasTerminator) return true;
    const max = MAX_GARBAGE + TERMINATOR_BYTES;
    const garbageBytes = this.#received.peek(max).indexOf(terminator);
    if (garbageBytes >= 0) {
      this.#associated = Buffer.from(this.#received.take(garbageBytes));
      this.#received.take(TERMINATOR_BYTES);
      this.#hasTerminator = true;
    } else if (this.#received.length >= max) {
      throw new P2pError("malformed", `no end of the key exchange within ${max} bytes`);
    }
    return this.#hasTerminator;
  }

  #takePacket({ opener }: Session): Packet | undefined {
    if (this.#contentsBytes === undefined) {
      if (this.#received.length < LENGTH_BYTES) return undefined;
      this.#contentsBytes = opener.lengthOf(this.#received.take(LENGTH_BYTES));
      if (this.#contentsBytes > MAX_CONTENTS)
        throw new P2pError("malformed", `V2 transport error: packet too large (${this.#contentsBytes} bytes)`);
    }
    const size = this.#contentsBytes + EXTRA_BYTES;
    if (this.#received.length < size) return undefined;
    const packet = opener.open(this.#received.take(size), this.#associated);
    this.#associated = EMPTY;
    this.#contentsBytes = undefined;
    return packet;
  }
}
