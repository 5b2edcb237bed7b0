/** Hides passwords among a command's arguments, for SLOWLOG and MONITOR. */
import type { Args } from "../command.ts";

const HIDDEN = Buffer.from("(redacted)");

/** Redis' settings that are passwords. CONFIG SET refuses them here, but people may try. */
const SECRET_SETTING = /^(requirepass|masterauth|tls-(client-)?key-file-pass)$/;

/** For commands whose arguments may contain passwords: whether the argument at this index is hidden. */
const IS_SECRET = new Map<string, (index: number, args: readonly string[]) => boolean>([
  ["auth", () => true],
  ["acl", (index) => index > 0],
  ["config", (index, args) => SECRET_SETTING.test(args[index - 1] ?? "")],
  ["hello", (index, args) => args[index - 1] === "auth" || args[index - 2] === "auth"],
]);

export function withoutSecrets(name: string, args: Args): Args {
  const isSecret = IS_SECRET.get(name.toLowerCase());
  if (!isSecret) return args;
  const texts = args.map((arg) => String(arg).toLowerCase());
  return args.map((arg, index) => (isSecret(index, texts) ? HIDDEN : arg));
}
