/** The interface of a codec for one type of P2P message. */
import type { ByteReader, ByteWriter } from "../../primitives/bytes.ts";

export interface Codec<M> {
  /** The longest payload to accept. */
  readonly maxBytes: number;
  /** May leave bytes unread, since later versions of the protocol append fields. */
  read(reader: ByteReader): M;
  write(writer: ByteWriter, message: M): void;
}
