/** A stack of cleanup steps, which stops what was started in reverse order. */

export interface UndoStack {
  push(step: () => void | Promise<void>): void;
  /**
   * Runs the steps in reverse order, each once. If some fail, all others still run, and this rejects with the first
   * error.
   */
  run(): Promise<void>;
}

export function undoStack(): UndoStack {
  const steps: (() => void | Promise<void>)[] = [];
  let running: Promise<void> | undefined;
  const runAll = async (): Promise<void> => {
    const errors: unknown[] = [];
    for (let step = steps.pop(); step; step = steps.pop())
      try {
        await step();
      } catch (error) {
        errors.push(error);
      }
    if (errors.length > 0) throw errors[0];
  };
  return {
    push: (step) => void steps.push(step),
    run: () => {
      running ??= runAll();
      return running;
    },
  };
}
