/**
 * Measures what it costs to pass messages between two nodes, plainly (v1) and encrypted (v2, BIP 324): framing or
 * encryption on one side, the socket, and the way back on the other side. Both ends are in this process, so the CPU
 * time is that of both nodes together. The rounds alternate.
 */

import { regtest } from "../../systems/blockchain/dist/consensus/params.js";
import { tcpTransports } from "../../systems/blockchain/dist/p2p/net/tcp.js";
import type { Transport } from "../../systems/blockchain/dist/p2p/net/transport.js";
import { EncryptedChannel } from "../../systems/blockchain/dist/p2p/v2/encrypted-channel.js";
import { InboundChannel } from "../../systems/blockchain/dist/p2p/v2/inbound-channel.js";
import { type Channel, PlainChannel, type Protocol } from "../../systems/blockchain/dist/p2p/wire/channel.js";
import { defer, withCleanup } from "../harness/cleanup.ts";
import { alternate, median, perOperation, ratios, type Timing, timed } from "../harness/measure.ts";
import { fixed, percent, spread, table } from "../harness/report.ts";

const ROUNDS = 7;
const MESSAGES = [
  { name: "blocks of 4 MB", command: "block", bytes: 3_999_000, count: 50 },
  { name: "blocks of 100 kB", command: "block", bytes: 100_000, count: 1000 },
  { name: "transactions of 250 bytes", command: "tx", bytes: 250, count: 50_000 },
] as const;

type Messages = (typeof MESSAGES)[number];

/** Reads all messages. The result resolves once as many as `total` have arrived. */
function read(channel: Channel, { chunks }: Transport): (total: number) => Promise<void> {
  let count = 0;
  let onMessage = (): void => undefined;
  const all = async (): Promise<void> => {
    for await (const chunk of chunks)
      for (const _ of channel.receive(chunk)) {
        count++;
        onMessage();
      }
  };
  // Closing the connection ends it.
  all().catch(() => undefined);
  return (total) =>
    new Promise((resolve) => {
      onMessage = () => {
        if (count >= total) resolve();
      };
      onMessage();
    });
}

async function connection(): Promise<{ readonly near: Transport; readonly far: Transport }> {
  let accept: (transport: Transport) => void = () => undefined;
  const accepted = new Promise<Transport>((resolve) => {
    accept = resolve;
  });
  const listener = await tcpTransports.listen("127.0.0.1", 0, (transport) => accept(transport));
  const near = await tcpTransports.dial("127.0.0.1", listener.port, new AbortController().signal);
  const far = await accepted;
  defer(() => {
    near.close();
    far.close();
    return listener.close();
  });
  return { near, far };
}

async function transfer(protocol: Protocol, { command, bytes, count }: Messages): Promise<Timing> {
  const { near, far } = await connection();
  const optionsOf = (transport: Transport) => ({
    magic: regtest.magic,
    write: (written: Buffer) => transport.write(written),
  });
  const sender =
    protocol === "v1"
      ? new PlainChannel(optionsOf(near))
      : new EncryptedChannel({ ...optionsOf(near), isInitiator: true });
  const receiver = new InboundChannel(optionsOf(far));
  // The first message opens the channel. What that costs once is not part of the result.
  sender.send("version", Buffer.alloc(100));
  read(sender, near);
  const arrived = read(receiver, far);
  await arrived(1);
  const payload = Buffer.alloc(bytes, 7);
  return timed(async () => {
    for (let sent = 0; sent < count; sent++) {
      sender.send(command, payload);
      await near.drained();
    }
    await arrived(1 + count);
  });
}

export async function run(): Promise<string[]> {
  const rows: (string | number)[][] = [];
  for (const messages of MESSAGES) {
    const send = (protocol: Protocol) => withCleanup(() => transfer(protocol, messages));
    const timings = await alternate(["v1", "v2"], { rounds: ROUNDS }, send);
    const [v1 = [], v2 = []] = timings.map((each) => perOperation(each, messages.count).micros);
    const digits = messages.bytes < 1000 ? 1 : 0;
    const rates = [v1, v2].map((micros) => fixed(messages.bytes / median(micros), digits));
    rows.push([messages.name, spread(v1, digits), spread(v2, digits), ...rates, percent(median(ratios(v1, v2)))]);
  }
  const head = ["what", "v1, µs of CPU", "v2, µs of CPU", "v1, MB per CPU second", "v2, MB per CPU second", "v2 of v1"];
  return [
    `Messages over loopback, without what the nodes do with them; median of ${ROUNDS} rounds.`,
    table(head, rows),
    "Bound: v1 hashes each payload on both sides (SHA-256), v2 encrypts and authenticates it (ChaCha20-Poly1305); both copy it once or twice.",
  ];
}
