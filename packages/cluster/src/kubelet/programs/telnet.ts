/** An imitation of telnet, just enough to test whether a port responds and to type text to a server. */
import { DialError, dial, resolveTarget } from "./dial.ts";
import { type BuiltInProgram, printError, printLine, UsageError } from "./types.ts";

const DEFAULT_PORT = 23;

export const telnet: BuiltInProgram = {
  async run(args) {
    const [host, port = DEFAULT_PORT] = args.filter((arg) => !arg.startsWith("-"));
    if (host === undefined) throw new UsageError("usage: telnet HOST [PORT]");
    try {
      const target = await resolveTarget(host, Number(port));
      printLine(`Trying ${target.address}...`);
      const socket = await dial(target, 0);
      printLine(`Connected to ${host}.\nEscape character is '^]'.`);
      process.stdin.pipe(socket);
      socket.pipe(process.stdout, { end: false });
      await new Promise((resolve) => socket.on("error", resolve).on("end", resolve));
      socket.destroy();
      process.stdin.destroy();
      printError("Connection closed by foreign host");
    } catch (error) {
      if (!(error instanceof DialError)) throw error;
      printError(`telnet: ${error.isBadAddress ? "" : "can't connect to remote host: "}${error.message}`);
    }
    return 1;
  },
};
