/** The answers of a Redis without modules. Clients ask to find out what a server has. */
import type { Reply } from "../../reply.ts";
import type { SessionCommand } from "../session/command.ts";
import { container } from "./container.ts";

export const MODULE_COMMANDS: readonly SessionCommand[] = [
  {
    kind: "session",
    name: "module",
    arity: -2,
    summary: "Lists modules; there are none.",
    ...container("module", { LIST: { arity: 2, flags: ["admin"], run: (): Reply => [] } }),
  },
];
