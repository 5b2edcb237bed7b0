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
import { table } from "../parts/report.ts";
import { type Measured, measure, percent, Rounds } from "./measure.ts";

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

async function connection(): Promise<{ readonly near: Transport; readonly far: Transport; close(): Promise<void> }> {
  let accept: (transport: Transport) => void = () => undefined;
  const accepted = new Promise<Transport>((resolve) => {
    accept = resolve;
  });
  const listener = await tcpTransports.listen("127.0.0.1", 0, (transport) => accept(transport));
  const near = await tcpTransports.dial("127.0.0.1", listener.port, new AbortController().signal);
  const far = await accepted;
  return {
    near,
    far,
    close: async () => {
      near.close();
      far.close();
      await listener.close();
    },
  };
}

async function transfer(protocol: Protocol, { command, bytes, count }: Messages): Promise<Measured> {
  const { near, far, close } = await connection();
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
  const measured = await measure(async () => {
    for (let sent = 0; sent < count; sent++) {
      sender.send(command, payload);
      await near.drained();
    }
    await arrived(1 + count);
  });
  await close();
  return measured;
}

export async function run(): Promise<string[]> {
  const rows: (string | number)[][] = [];
  for (const messages of MESSAGES) {
    const rounds = { v1: new Rounds(), v2: new Rounds() };
    for (const protocol of ["v1", "v2"] as const) await transfer(protocol, messages);
    for (let round = 0; round < ROUNDS; round++)
      for (const protocol of ["v1", "v2"] as const)
        rounds[protocol].add(await transfer(protocol, messages), messages.count);
    const rate = ({ cpuMicros }: Rounds): string => (messages.bytes / cpuMicros).toFixed(messages.bytes < 1000 ? 1 : 0);
    rows.push([
      messages.name,
      ...[rounds.v1, rounds.v2].map(({ cpuMicros }) => cpuMicros.toFixed(cpuMicros < 100 ? 1 : 0)),
      rate(rounds.v1),
      rate(rounds.v2),
      percent(rounds.v1.cpuMicros / rounds.v2.cpuMicros),
    ]);
  }
  const head = ["what", "v1, µs of CPU", "v2, µs of CPU", "v1, MB per CPU second", "v2, MB per CPU second", "v2 of v1"];
  return [
    `Messages over loopback, without what the nodes do with them; median of ${ROUNDS} rounds.`,
    table(head, rows),
    "Bound: v1 hashes each payload on both sides (SHA-256), v2 encrypts and authenticates it (ChaCha20-Poly1305); both copy it once or twice.",
  ];
}
