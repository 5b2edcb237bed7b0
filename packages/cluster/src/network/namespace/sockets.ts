/** Opens sockets in the network namespace of the calling process. */
import { createSocket, type Socket as UdpSocket } from "node:dgram";
import { once } from "node:events";
import { connect, createServer, type Server, type Socket } from "node:net";
import type { Address } from "../socket-address.ts";

export const ANY = "0.0.0.0";
export const LOCALHOST = "127.0.0.1";

export async function listenTcp({ address, port }: Address): Promise<Server> {
  const server = createServer().listen({ host: address, port, exclusive: true });
  await once(server, "listening");
  return server;
}

/** The socket is paused: what it read would be lost when it is passed to another process. */
export async function connectTcp(from: string, { address, port }: Address): Promise<Socket> {
  const socket = connect({ host: address, port, ...(from !== ANY && { localAddress: from }) }).pause();
  await once(socket, "connect");
  return socket;
}

export async function bindUdp(at: Address): Promise<UdpSocket> {
  const socket = createSocket("udp4");
  try {
    await once(socket.bind({ ...at, exclusive: true }), "listening");
    return socket;
  } catch (error) {
    socket.close();
    throw error;
  }
}
