/** The command-line options that name the bridge's multisig and the URLs of its signers. */
import { setting } from "@coracle/pod";
import { InvalidArgumentError } from "commander";

const MAX_SIGNERS = 32;

export const CUSTODY = {
  custody: setting.string({
    placeholder: "<text>",
    env: "CUSTODY",
    help: "the vaults of the deposits, oldest first, such as 0;2:KEY,KEY,KEY; `mojave-sequencer custody plan` prints it (default: none)",
  }),
};

export const SIGNER_URLS = {
  "signer.urls": setting.custom({
    placeholder: "<urls>",
    env: "SIGNER_URLS",
    help: "the signers, separated by commas; if they require a token, set SIGNER_TOKEN or SIGNER_TOKEN_FILE",
    parse: parseUrls,
  }),
};

function parseUrls(text: string): readonly string[] {
  const urls = [...new Set(text.split(",").map((url) => url.trim()))];
  const isValid = (url: string) => /^https?:\/\/[^/@]+(\/|$)/.test(url) && URL.canParse(url);
  if (urls.length <= MAX_SIGNERS && urls.every(isValid)) return urls;
  throw new InvalidArgumentError(`Expected at most ${MAX_SIGNERS} addresses such as http://HOST:3910, without a user.`);
}
