import { once } from "node:events";
import { connect, createServer } from "node:net";
import { describe, expect, it } from "vitest";
import { listenHost } from "../src/listen-host.ts";

const none = () => ({ lo: [{ family: "IPv4", address: "127.0.0.1" }] });
const both = () => ({ lo: [...none().lo, { family: "IPv6", address: "::1" }] });

describe("the listen address 0.0.0.0", () => {
  it("becomes :: if the machine has IPv6, and stays otherwise", () => {
    expect(listenHost("0.0.0.0", both)).toBe("::");
    expect(listenHost(undefined, both)).toBe("::");
    expect(listenHost("0.0.0.0", none)).toBe("0.0.0.0");
    expect(listenHost("10.0.0.7", both)).toBe("10.0.0.7");
  });

  it("still accepts IPv4 connections", async () => {
    const server = createServer((socket) => socket.end("here"));
    server.listen(0, listenHost());
    await once(server, "listening");
    const [answer] = await once(connect(server.address().port, "127.0.0.1"), "data");
    expect(String(answer)).toBe("here");
    server.close();
  });
});
