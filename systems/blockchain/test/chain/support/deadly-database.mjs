/** A database whose process kills itself at the given write: before it, during it, or right after it. */
export async function openDeadly(openDatabase, dir, fatalWrite, changeGuard) {
  const die = () => process.kill(process.pid, "SIGKILL");
  const database = await openDatabase({ dir });
  let left = Number(fatalWrite);
  const write = async (operations, options) => {
    const isFatal = --left === 0;
    if (isFatal && changeGuard === "before") die();
    const written = database.write(operations, options);
    if (isFatal && changeGuard === "during") die();
    await written;
    if (isFatal) die();
  };
  return { ...database, write };
}
