/** Plots the hash rate and the time between blocks for the newest blocks. */
import type { BlockView, Page } from "../../../src/web/views.ts";
import { merged, useLive } from "../api/live.tsx";
import { useData } from "../api/use-data.ts";
import { blockIntervalSeconds } from "../parts/block-times.ts";
import { duration, scaled } from "../parts/format.ts";
import { Failure } from "../parts/parts.tsx";
import { Plot } from "../parts/plot.tsx";
import { hashRates, intervals } from "./growth.ts";

const SHOWN = 100;

export function GrowthPlots() {
  const live = useLive();
  const { data, error } = useData<Page<BlockView>>(`/api/v1/blockchain/blocks?limit=${SHOWN}`, {
    version: live.generation,
  });
  if (!data) return <Failure error={error} />;
  const blocks = merged(live.blocks, data.items).slice(0, SHOWN);
  return (
    <div className="columns">
      <Plot title="Hash rate" kind="line" points={hashRates(blocks)} format={(value) => scaled(value, "H/s")} />
      <Plot
        title="Time between blocks"
        kind="bars"
        points={intervals(blocks)}
        format={duration}
        goal={blockIntervalSeconds[live.chain?.chain ?? ""]}
      />
    </div>
  );
}
