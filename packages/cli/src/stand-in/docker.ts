/** Imitates `docker build`, `tag` and `push`, which guides run before they apply manifests. */
import { CliError } from "../errors.ts";
import { describeImages } from "./images.ts";
import type { Invocation, StandIn } from "./types.ts";

const listed = (value: Invocation["options"][string]): readonly string[] =>
  (Array.isArray(value) ? value : value === undefined ? [] : [value]).map(String);

const text = { type: "string" } as const;

export const docker: StandIn = {
  options: {
    tag: { type: "string", short: "t", multiple: true },
    file: { type: "string", short: "f" },
    "build-arg": { type: "string", multiple: true },
    label: { type: "string", multiple: true },
    target: text,
    platform: text,
    network: text,
    progress: text,
  },
  commands: [
    {
      words: "build",
      uses: ["tag"],
      async run({ home, options }) {
        const tags = listed(options.tag);
        if (tags.length === 0) throw new CliError("an image needs a name, such as: docker build -t acme/notes .");
        return describeImages(home, tags);
      },
    },
    {
      words: "tag",
      async run({ home, words }) {
        const [source, target] = words;
        if (!source || !target || words.length > 2) throw new CliError("usage: docker tag SOURCE TARGET");
        return describeImages(home, [target]);
      },
    },
    {
      words: "push",
      async run({ home, words }) {
        if (words.length !== 1) throw new CliError("usage: docker push IMAGE");
        return describeImages(home, words);
      },
    },
  ],
};
