/**
 * Redis' commands that do not exist here. Rules may name them, so that users can be copied from a Redis. Such a rule is
 * kept and shown, but has no effect.
 */
const UNIMPLEMENTED: ReadonlySet<string> = new Set([
  ..."bgrewriteaof bgsave debug lolwut migrate pfdebug pfselftest psync replconf replicaof".split(" "),
  ..."restore-asking save shutdown slaveof sync".split(" "),
  ..."latency|graph memory|doctor memory|malloc-stats memory|purge memory|stats".split(" "),
  ..."module|load module|loadex module|unload script|debug".split(" "),
  ..."arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset".split(" "),
  ..."arnext arop arring arscan arseek arset clusterscan commandlog hotkeys trimslots xcfgset xidmprecord".split(" "),
]);

/** `name` is a command or `command|subcommand`. Only a `+` rule may name a first argument, as in `+debug|object`. */
export function isUnimplemented(name: string, isAdded: boolean): boolean {
  if (UNIMPLEMENTED.has(name)) return true;
  const bar = name.lastIndexOf("|");
  return (
    isAdded && bar > 0 && bar < name.length - 1 && bar === name.indexOf("|") && UNIMPLEMENTED.has(name.slice(0, bar))
  );
}
