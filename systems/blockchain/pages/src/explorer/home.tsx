/** The block explorer's start page: figures about the chain, and the newest blocks. */
import type { BlockView, Page } from "../../../src/web/views.ts";
import { merged, useLive } from "../api/live.tsx";
import { useData } from "../api/use-data.ts";
import { Age } from "../parts/age.tsx";
import { count, scaled } from "../parts/format.ts";
import { NewRows, useBufferedRows } from "../parts/new-rows.tsx";
import { Facts, Failure, Heading, Loading } from "../parts/parts.tsx";
import { Link } from "../router.tsx";
import { BlockTable } from "./lists.tsx";
import { Strip } from "./strip.tsx";

const SHOWN = 10;

export function HomePage() {
  const live = useLive();
  const { data, error } = useData<Page<BlockView>>(`/api/v1/blockchain/blocks?limit=${SHOWN}`, {
    version: live.generation,
  });
  const { chain } = live;
  const blocks = data && merged(live.blocks, data.items);
  const rows = useBufferedRows("blocks", blocks, ({ hash }) => hash);
  return (
    <>
      <Heading title="Explorer">Explorer</Heading>
      {chain && blocks && <Strip chain={chain} blocks={blocks} />}
      {chain && (
        <Facts
          facts={[
            ["Height", count(chain.height)],
            ["Transactions", count(chain.total_transactions)],
            [
              "Waiting",
              <Link key="mempool" href="/mempool">
                {count(chain.mempool_size)}
              </Link>,
            ],
            ["Difficulty", scaled(chain.difficulty)],
            ["Last block", <Age key="last" at={chain.last_block_timestamp} />],
          ]}
        />
      )}
      <h2>Newest blocks</h2>
      <Failure error={error} />
      <NewRows rows={rows} what={["block", "blocks"]} />
      {blocks ? <BlockTable blocks={rows.shown.slice(0, SHOWN)} /> : !error && <Loading />}
      <p>
        <Link href="/blocks?page=2">All blocks</Link>
      </p>
    </>
  );
}
