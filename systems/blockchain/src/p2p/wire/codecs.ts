/** The encodings of all messages, with the longest payload to accept for each. */
import { encodeBlock, readBlock, readHeader, writeHeader } from "../../primitives/block.ts";
import type { ByteReader } from "../../primitives/bytes.ts";
import {
  decodeTransaction,
  encodeTransaction,
  readTransaction,
  writeTransaction,
} from "../../primitives/transaction.ts";
import { P2pError } from "../errors.ts";
import { LIMITS } from "../limits.ts";
import {
  readAddressV2,
  readNetAddress,
  readTimedAddress,
  writeAddressV2,
  writeNetAddress,
  writeTimedAddress,
} from "./addresses.ts";
import type { Codec } from "./codec.ts";
import { blocktxn, cmpctblock, getblocktxn } from "./compact.ts";
import { cfcheckpt, cfheaders, cfilter, filterRange, getcfcheckpt } from "./filters.ts";
import type { Bodies, Command, InventoryBody, LocatorBody, NonceBody, PongBody, VersionBody } from "./types.ts";

const COUNT_BYTES = 9;
const INVENTORY_BYTES = 36;
const HEADER_BYTES = 81;
const V1_ADDRESS_BYTES = 30;
/**
 * The shortest `addrv2` entry: time (4 bytes), services (1), network (1), address length (1) and port (2). The longest
 * one has an address of 512 bytes.
 */
const V2_MIN_ENTRY_BYTES = 9;
const V2_MAX_ENTRY_BYTES = 4 + 9 + 1 + 3 + 512 + 2;
/** The limit for short messages. It leaves room for fields that later versions append. */
const SHORT_MESSAGE_BYTES = 1024;

function readList<T>(reader: ByteReader, max: number, elementBytes: number, read: () => T): T[] {
  const count = reader.count(elementBytes);
  if (count > max) throw new P2pError("misbehaving", `${count} elements, ${max} are the most`);
  return Array.from({ length: count }, read);
}

const empty: Codec<object> = { maxBytes: SHORT_MESSAGE_BYTES, read: () => ({}), write: () => undefined };

const ping: Codec<NonceBody> = {
  maxBytes: 8,
  read: (reader) => ({ nonce: reader.u64() }),
  write: (writer, { nonce }) => void writer.u64(nonce),
};

/** This node has no bloom filters (BIP 37), so their contents don't matter. */
const bloomFilter: Codec<object> = { ...empty, maxBytes: 36_100 };

const pong: Codec<PongBody> = {
  maxBytes: SHORT_MESSAGE_BYTES,
  read: (reader) => ({ nonce: reader.left < 8 ? undefined : reader.u64() }),
  write: (writer, { nonce }) => void (nonce !== undefined && writer.u64(nonce)),
};

const inventory: Codec<InventoryBody> = {
  maxBytes: COUNT_BYTES + LIMITS.inventory * INVENTORY_BYTES,
  read: (reader) => ({
    items: readList(reader, LIMITS.inventory, INVENTORY_BYTES, () => ({ type: reader.u32(), hash: reader.hash() })),
  }),
  write: (writer, { items }) => void writer.list(items, ({ type, hash }) => writer.u32(type).bytes(hash)),
};

const locator: Codec<LocatorBody> = {
  maxBytes: 4 + COUNT_BYTES + (LIMITS.locator + 1) * 32,
  read: (reader) => ({
    version: reader.u32(),
    locator: readList(reader, LIMITS.locator, 32, () => reader.hash()),
    stop: reader.hash(),
  }),
  write: (writer, message) =>
    void writer
      .u32(message.version)
      .list(message.locator, (hash) => writer.bytes(hash))
      .bytes(message.stop),
};

const version: Codec<VersionBody> = {
  maxBytes: SHORT_MESSAGE_BYTES,
  read: (reader) => ({
    version: reader.i32(),
    services: reader.u64(),
    time: reader.i64(),
    receiver: readNetAddress(reader),
    sender: readNetAddress(reader),
    nonce: reader.u64(),
    userAgent: printable(reader.varBytes(LIMITS.userAgentBytes)),
    height: reader.i32(),
    relay: reader.left === 0 || reader.u8() !== 0,
  }),
  write(writer, message) {
    writer.i32(message.version).u64(message.services).i64(message.time);
    writeNetAddress(writer, message.receiver);
    writeNetAddress(writer, message.sender);
    writer.u64(message.nonce).varBytes(Buffer.from(message.userAgent, "latin1"));
    writer.i32(message.height).u8(message.relay ? 1 : 0);
  },
};

const headers: Codec<Bodies["headers"]> = {
  maxBytes: COUNT_BYTES + LIMITS.headers * HEADER_BYTES,
  read: (reader) => ({
    headers: readList(reader, LIMITS.headers, HEADER_BYTES, () => {
      const header = readHeader(reader);
      if (reader.compactSize() !== 0) throw new P2pError("malformed", "headers: a header with transactions");
      // Copy the hashes. As views they would keep the whole message in memory as long as the header exists.
      return { ...header, previous: Buffer.from(header.previous), merkleRoot: Buffer.from(header.merkleRoot) };
    }),
  }),
  write(writer, message) {
    writer.list(message.headers, (header) => {
      writeHeader(writer, header);
      writer.u8(0);
    });
  },
};

const CODECS: { readonly [C in Command]: Codec<Bodies[C]> } = {
  version,
  verack: empty,
  wtxidrelay: empty,
  sendaddrv2: empty,
  sendheaders: empty,
  getaddr: empty,
  mempool: empty,
  filterload: bloomFilter,
  filteradd: bloomFilter,
  filterclear: bloomFilter,
  ping,
  pong,
  inv: inventory,
  getdata: inventory,
  notfound: inventory,
  getheaders: locator,
  getblocks: locator,
  headers,
  addr: {
    maxBytes: COUNT_BYTES + LIMITS.addresses * V1_ADDRESS_BYTES,
    read: (reader) => ({
      addresses: readList(reader, LIMITS.addresses, V1_ADDRESS_BYTES, () => readTimedAddress(reader)),
    }),
    write: (writer, { addresses }) => void writer.list(addresses, (address) => writeTimedAddress(writer, address)),
  },
  addrv2: {
    maxBytes: COUNT_BYTES + LIMITS.addresses * V2_MAX_ENTRY_BYTES,
    read: (reader) => ({
      addresses: readList(reader, LIMITS.addresses, V2_MIN_ENTRY_BYTES, () => readAddressV2(reader)).filter(
        (address) => address !== undefined,
      ),
    }),
    write: (writer, { addresses }) => void writer.list(addresses, (address) => writeAddressV2(writer, address)),
  },
  block: {
    maxBytes: LIMITS.payloadBytes,
    read: (reader) => ({ block: readBlock(reader) }),
    write: (writer, { block }) => void writer.bytes(encodeBlock(block)),
  },
  tx: {
    maxBytes: LIMITS.payloadBytes,
    read(reader) {
      const transaction = readTransaction(reader);
      // Copy it if more bytes follow. As a view it would keep them in memory as long as it is in the mempool.
      return { transaction: reader.left === 0 ? transaction : decodeTransaction(encodeTransaction(transaction)) };
    },
    write: (writer, { transaction }) => writeTransaction(writer, transaction),
  },
  feefilter: {
    maxBytes: SHORT_MESSAGE_BYTES,
    read: (reader) => ({ feeRate: reader.u64() }),
    write: (writer, { feeRate }) => void writer.u64(feeRate),
  },
  sendcmpct: {
    maxBytes: SHORT_MESSAGE_BYTES,
    read: (reader) => ({ announce: reader.u8() !== 0, version: reader.u64() }),
    write: (writer, message) => void writer.u8(message.announce ? 1 : 0).u64(message.version),
  },
  cmpctblock,
  getblocktxn,
  blocktxn,
  getcfilters: filterRange,
  cfilter,
  getcfheaders: filterRange,
  cfheaders,
  getcfcheckpt,
  cfcheckpt,
};

/** Undefined for a command that this node does not know. The protocol requires that such messages are ignored. */
export const codecOf = (command: string): Codec<object> | undefined =>
  Object.hasOwn(CODECS, command) ? CODECS[command as Command] : undefined;

/** Replaces unprintable characters, since a peer's name for itself appears in logs and pages. */
const printable = (bytes: Buffer): string => bytes.toString("latin1").replace(/[^ -~]/g, "?");
