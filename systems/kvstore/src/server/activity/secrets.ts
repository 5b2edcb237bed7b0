/** Hides passwords among a command's words, for SLOWLOG and MONITOR. */
import type { Args } from "../command.ts";

const HIDDEN = Buffer.from("(redacted)");

/** Redis' settings that are passwords. CONFIG SET refuses them here, but people may try. */
const SECRET_SETTING = /^(requirepass|masterauth|tls-(client-)?key-file-pass)$/;

/** For commands whose arguments may contain passwords: whether the word at this index is hidden. */
const IS_SECRET: Readonly<Record<string, (index: number, words: readonly string[]) => boolean>> = {
  auth: () => true,
  acl: (index) => index > 1,
  config: (index, words) => SECRET_SETTING.test(words[index - 1] ?? ""),
  hello: (index, words) => words[index - 1] === "auth" || words[index - 2] === "auth",
};

/** `words` begins with the command's name. */
export function withoutSecrets(words: Args): Args {
  const isSecret = IS_SECRET[String(words[0]).toLowerCase()];
  if (!isSecret) return words;
  const texts = words.map((word) => String(word).toLowerCase());
  return words.map((word, index) => (index > 0 && isSecret(index, texts) ? HIDDEN : word));
}
