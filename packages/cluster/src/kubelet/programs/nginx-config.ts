/** Parses the part of nginx's configuration language that `nginx.ts` supports. Ignores everything else. Pure. */

export interface Location {
  readonly prefix: string;
  readonly isExact: boolean;
  readonly answer: { readonly status: number; readonly text: string } | undefined;
  readonly root: string | undefined;
  readonly proxyPass: string | undefined;
}

export interface VirtualServer {
  readonly ports: readonly number[];
  readonly root: string | undefined;
  readonly locations: readonly Location[];
}

/** A directive, and the directives inside its braces. */
interface Directive {
  readonly words: readonly string[];
  readonly block: readonly Directive[];
}

/** All `server` blocks, at any level. Locations with regular expressions are ignored. */
export function parseNginx(text: string): VirtualServer[] {
  const directives = readBlock(tokens(text));
  return serversOf(directives).map(virtualServerOf);
}

function tokens(text: string): string[] {
  const found = text
    .replace(/^\s*#.*$/gm, "")
    .matchAll(/"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|([{};])|([^\s{};"']+)/g);
  // Quoted words are marked with a quote, so that a quoted brace does not count as one.
  return [...found].map(
    ([, doubleQuoted, singleQuoted, punctuation, word]) =>
      punctuation ?? word ?? `"${unescaped(doubleQuoted ?? singleQuoted ?? "")}`,
  );
}

const unescaped = (text: string): string => text.replace(/\\(.)/g, (_, char: string) => (char === "n" ? "\n" : char));

/** Removes tokens from the beginning of `remainingTokens`, up to the brace that closes the block. */
function readBlock(remainingTokens: string[]): Directive[] {
  const directives: Directive[] = [];
  let words: string[] = [];
  for (let token = remainingTokens.shift(); token !== undefined && token !== "}"; token = remainingTokens.shift()) {
    if (token === "{") directives.push({ words, block: readBlock(remainingTokens) });
    else if (token === ";") directives.push({ words, block: [] });
    else {
      words.push(token.replace(/^"/, ""));
      continue;
    }
    words = [];
  }
  return directives;
}

const serversOf = (directives: readonly Directive[]): Directive[] =>
  directives.flatMap((each) => (each.words[0] === "server" && each.block.length > 0 ? [each] : serversOf(each.block)));

const firstValue = (block: readonly Directive[], name: string): string | undefined =>
  block.find(({ words }) => words[0] === name)?.words[1];

function virtualServerOf({ block }: Directive): VirtualServer {
  const listens = block
    .filter(({ words }) => words[0] === "listen")
    .map(({ words }) => Number(/(\d+)$/.exec(words[1] ?? "")?.[1]));
  const ports = [...new Set(listens.filter((port) => port > 0))];
  const locations = block.filter(({ words }) => words[0] === "location").map(locationOf);
  return {
    ports: ports.length > 0 ? ports : [80],
    root: firstValue(block, "root"),
    locations: locations.filter((each) => each !== undefined),
  };
}

function locationOf({ words, block }: Directive): Location | undefined {
  const [, first = "/", second] = words;
  if (first.startsWith("~")) return undefined;
  const [, status, text = ""] = block.find((each) => each.words[0] === "return")?.words ?? [];
  return {
    prefix: second ?? first,
    isExact: first === "=",
    answer: status === undefined ? undefined : { status: Number(status), text },
    root: firstValue(block, "root"),
    proxyPass: firstValue(block, "proxy_pass"),
  };
}

/** The exact location if there is one, otherwise that with the longest matching prefix. */
export function matchLocation({ locations }: VirtualServer, path: string): Location | undefined {
  const exact = locations.find(({ prefix, isExact }) => isExact && prefix === path);
  const prefixed = locations.filter(({ prefix, isExact }) => !isExact && path.startsWith(prefix));
  return exact ?? prefixed.sort((a, b) => b.prefix.length - a.prefix.length)[0];
}
