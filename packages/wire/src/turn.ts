/**
 * Defers work to the end of a turn of the event loop, when everything that had arrived is read. First all of it is
 * processed together, and only then is anything sent. So each peer is written to, and woken, only once per turn.
 */
type Task = () => void;

let workTasks: Task[] = [];
let sendTasks: Task[] = [];
let isScheduled = false;

function schedule(): void {
  if (isScheduled) return;
  isScheduled = true;
  setImmediate(runAll);
}

function runAll(): void {
  isScheduled = false;
  const due = workTasks;
  workTasks = [];
  for (const task of due) task();
  const sending = sendTasks;
  sendTasks = [];
  for (const task of sending) task();
}

/**
 * Runs `task`, which must not throw, at the end of this turn. If it calls `sendAtEndOfTurn`, that is still sent in this
 * turn.
 */
export function workAtEndOfTurn(task: Task): void {
  workTasks.push(task);
  schedule();
}

/** Runs `task`, which must not throw, after all the work at the end of this turn. */
export function sendAtEndOfTurn(task: Task): void {
  sendTasks.push(task);
  schedule();
}
