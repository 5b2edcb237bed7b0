/** How to undo a lasting fault, as plain data, so that another process can do it if the drill's own has died. */
export type UndoStep =
  /** A `Fault` of the embedded cluster. */
  | { readonly kind: "fault"; readonly name: string }
  /** A partition by NetworkPolicies. `name` is the policy that the drill has added. */
  | { readonly kind: "isolation"; readonly namespace: string; readonly name: string; readonly pods: readonly string[] }
  /** `command` sends SIGCONT. */
  | (ObjectRef & { readonly kind: "pause"; readonly container: string; readonly command: readonly string[] })
  /** `during` are the numbers that the drill sets. Any other is somebody else's choice, and stays. */
  | (ObjectRef & { readonly kind: "replicas"; readonly replicas: number; readonly during: readonly number[] });

interface ObjectRef {
  readonly namespace: string;
  readonly name: string;
  /** A later object with the same name is left alone. */
  readonly uid: string | undefined;
}

export interface UndoRecorder {
  /** Called before a lasting fault is injected. The returned function is called once the fault has been undone. */
  recordUndo?(step: UndoStep): () => void;
}
