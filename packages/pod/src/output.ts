/** What a program does when the reader of its output has closed the pipe (`... | head`). */

/** Ends a command quietly, as Unix tools do. */
export const endWithReader = (): void => whenReaderEnds(() => process.exit());

/** Lets a server go on without a reader of its log. Otherwise the next line would crash it. */
export const outliveReader = (): void => whenReaderEnds(() => undefined);

/** Calls `action` at each write after the reader has ended. */
function whenReaderEnds(action: () => void): void {
  for (const stream of [process.stdout, process.stderr]) {
    stream.on("error", (error: NodeJS.ErrnoException) => {
      if (error.code !== "EPIPE") throw error;
      action();
    });
  }
}
