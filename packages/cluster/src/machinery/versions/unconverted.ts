/** Reading is synchronous, but some custom resources must first be converted by a webhook. */

/** Thrown by a read that needs objects in a version that only a webhook can make. */
export class ConversionNeededError extends Error {
  override readonly name = "ConversionNeededError";
  /** Calls the conversion webhook. Afterwards, the same read succeeds. */
  readonly convert: () => Promise<void>;

  constructor(convert: () => Promise<void>) {
    super("the object must be converted first");
    this.convert = convert;
  }
}

/** Runs `work`, and again whenever it lacks an object that must be converted first. */
export async function whenConverted<T>(work: () => T | Promise<T>): Promise<T> {
  for (;;)
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof ConversionNeededError)) throw error;
      await error.convert();
    }
}

/**
 * Returns a function that runs tasks in order: synchronously, unless the task or an earlier one waits for a conversion.
 * `fail` is called if a conversion fails.
 */
export function inOrder(fail: (error: Error) => void): (task: () => void) => void {
  let lastTaskDone: Promise<void> | undefined;
  return (task) => {
    if (lastTaskDone === undefined)
      try {
        return task();
      } catch (error) {
        if (!(error instanceof ConversionNeededError)) throw error;
      }
    const taskDone = (lastTaskDone ?? Promise.resolve()).then(() => whenConverted(task));
    lastTaskDone = taskDone;
    taskDone.then(() => {
      if (lastTaskDone === taskDone) lastTaskDone = undefined;
    }, fail);
  };
}
