/**
 * Redis' commands that do not exist here. Rules may name them, so that users can be copied from a Redis. Such a rule is
 * kept and shown, but has no effect.
 */
const UNIMPLEMENTED: ReadonlySet<string> = new Set([
  ..."bgrewriteaof bgsave debug lolwut migrate pfdebug pfselftest psync replconf replicaof".split(" "),
  ..."restore-asking save shutdown slaveof sync".split(" "),
  ..."command|getkeysandflags latency|graph memory|doctor memory|malloc-stats memory|purge memory|stats".split(" "),
  ..."module|load module|loadex module|unload script|debug".split(" "),
]);

/** `name` is a command or `command|subcommand`. Only a permission may name a first argument, as in `+debug|object`. */
export function isUnimplemented(name: string, isAdded: boolean): boolean {
  const [parent = "", word, ...more] = name.split("|", 3);
  return UNIMPLEMENTED.has(name) || (isAdded && Boolean(word) && more.length === 0 && UNIMPLEMENTED.has(parent));
}
