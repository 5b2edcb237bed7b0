/** A database whose process kills itself at the given write: before it, during it, or right after it. */
export async function openDeadly(openDatabase, dir, fatalWrite, moment) {
  const die = () => process.kill(process.pid, "SIGKILL");
  const database = await openDatabase({ dir });
  let left = Number(fatalWrite);
  const write = async (operations, options) => {
    const isFatal = --left === 0;
    if (isFatal && moment === "before") die();
    const written = database.write(operations, options);
    if (isFatal && moment === "during") die();
    await written;
    if (isFatal) die();
  };
  return { ...database, write };
}
