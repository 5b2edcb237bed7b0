import type { MiningView } from "../../../src/web/views.ts";
import { request } from "../api/client.ts";
import { Failure } from "../parts/parts.tsx";
import { useAction } from "../wallet/use-action.ts";

interface Props {
  readonly apiKey: string;
  readonly mining: MiningView | undefined;
  readonly changed: () => void;
}

/** Starts and stops mining on this node. After a restart the node follows its settings again. */
export function BackgroundMining({ apiKey, mining, changed }: Props) {
  const isOn = mining?.background;
  const { run, isBusy, error } = useAction(async () => {
    await request(`/api/admin/mining/${isOn ? "stop" : "start"}`, { method: "POST", key: apiKey });
    changed();
  });
  return (
    <section className="card" aria-labelledby="background">
      <h2 id="background">Background mining</h2>
      <p role="status">
        {isOn === undefined ? "?" : isOn ? "This node mines whenever it can." : "This node does not mine."}
      </p>
      <Failure error={error} />
      <button type="button" disabled={isBusy || isOn === undefined} onClick={() => run()}>
        {isOn ? "Stop mining" : "Start mining"}
      </button>
    </section>
  );
}
