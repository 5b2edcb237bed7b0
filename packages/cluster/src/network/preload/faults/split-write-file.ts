/**
 * Node.js 26 runs an asynchronous `writeFile` as one native job, which the journal of `power-loss` can't look into. With
 * a file that is open already, it makes the ordinary calls.
 */
import fs from "node:fs";
import { wrap } from "../wrap.ts";

type Options = Exclude<fs.WriteFileOptions, string | null>;

/** While `isRecording`, `writeFile` and `appendFile` open, write and close in three calls. */
export function splitWriteFile(isRecording: () => boolean): void {
  // `fs.appendFile` calls this one.
  wrap(fs, "writeFile", (original) => (...args) => {
    const callback = args.at(-1);
    const options = isRecording() && optionsOfPlainWrite(args);
    if (!options || typeof callback !== "function") return original(...args);
    return fs.open(args[0] as fs.PathLike, options.flag || "w", options.mode, (openError, fd) => {
      if (openError) callback(openError);
      else
        original(fd, args[1], options, (error: unknown) => fs.close(fd, (closeError) => callback(error ?? closeError)));
    });
  });
  for (const [name, flag] of Object.entries({ writeFile: "w", appendFile: "a" }))
    wrap(fs.promises, name, (original) => async (...args) => {
      const options = isRecording() && optionsOfPlainWrite(args);
      if (!options) return original(...args);
      const handle = await fs.promises.open(args[0] as fs.PathLike, options.flag || flag, options.mode);
      try {
        return await original(handle, args[1], options);
      } finally {
        await handle.close();
      }
    });
}

/** Undefined for a call that Node.js splits by itself, or refuses before it opens the file. */
function optionsOfPlainWrite([file, data, given]: readonly unknown[]): Options | undefined {
  const options = (typeof given === "string" ? { encoding: given } : { ...(given as object) }) as Options;
  const isPath = typeof file === "string" || file instanceof Uint8Array || file instanceof URL;
  const isData =
    (typeof data === "string" || ArrayBuffer.isView(data)) && Buffer.isEncoding(options.encoding ?? "utf8");
  return isPath && isData && !options.flush && !options.signal?.aborted ? options : undefined;
}
