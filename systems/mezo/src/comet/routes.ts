/** The routes of CometBFT's RPC: the parameters of each, and the function that answers. */
import * as blocks from "./answers/blocks.ts";
import { consensusState, dumpConsensusState } from "./answers/consensus.ts";
import * as node from "./answers/node.ts";
import { searchBlocks, searchTransactions } from "./answers/search.ts";
import * as transactions from "./answers/transactions.ts";
import type { Environment, EventClient } from "./environment.ts";
import { bytes, flag, hexadecimal, integer, type Parsers, text, type Values } from "./parameters.ts";
import type { Subscriptions } from "./subscriptions.ts";

export interface Route {
  readonly parameters: Parsers;
  /** `caller` is set only for WebSocket clients. */
  readonly answer: (environment: Environment, values: Values<Parsers>, caller?: EventClient) => unknown;
  /** Whether the route needs a connection over which events can be sent. */
  readonly isForSockets?: boolean;
  /** Whether the answer to these values never changes, so that proxies may cache it. */
  readonly isFinal?: (values: Values<Parsers>) => boolean;
}

const route = <K extends Parsers>(
  parameters: K,
  answer: (environment: Environment, values: Values<K>, caller?: EventClient) => unknown,
  more: Pick<Route, "isForSockets" | "isFinal"> = {},
): Route => ({ parameters, answer: answer as Route["answer"], ...more });

const height = { height: integer };
const hash = { hash: bytes };
const tx = { tx: bytes };
const paging = { page: integer, per_page: integer };
const search = { ...paging, order_by: text };
const final = { isFinal: () => true };
const finalByHeight = { isFinal: (values: Values<Parsers>) => values.height !== undefined };

/** The dispatcher takes these routes only from WebSockets, so they always have a caller. */
const socketRoute = <K extends Parsers>(
  parameters: K,
  change: (subscriptions: Subscriptions, caller: EventClient, values: Values<K>) => void,
): Route => {
  const answer = ({ subscriptions }: Environment, values: Values<K>, caller?: EventClient) => {
    change(subscriptions, caller as EventClient, values);
    return {};
  };
  return route(parameters, answer, { isForSockets: true });
};

export const ROUTES: Readonly<Record<string, Route>> = {
  health: route({}, () => ({})),
  status: route({}, node.status),
  net_info: route({}, node.netInfo),
  genesis: route({}, node.genesis, final),
  genesis_chunked: route({ chunk: integer }, node.genesisChunked, final),
  consensus_params: route(height, node.consensusParams),
  abci_info: route({}, node.abciInfo),
  abci_query: route({ path: text, data: hexadecimal, height: integer, prove: flag }, node.abciQuery),

  block: route(height, blocks.block, finalByHeight),
  block_by_hash: route(hash, blocks.blockByHash),
  header: route(height, blocks.header, finalByHeight),
  header_by_hash: route({ hash: hexadecimal }, blocks.headerByHash),
  commit: route(height, blocks.commit),
  blockchain: route({ minHeight: integer, maxHeight: integer }, blocks.blockchain),
  block_results: route(height, blocks.blockResults),
  validators: route({ ...height, ...paging }, blocks.validators),
  consensus_state: route({}, consensusState),
  dump_consensus_state: route({}, dumpConsensusState),

  broadcast_tx_sync: route(tx, transactions.broadcastSync),
  broadcast_tx_async: route(tx, transactions.broadcastAsync),
  broadcast_tx_commit: route(tx, transactions.broadcastCommit),
  unconfirmed_txs: route({ limit: integer }, transactions.unconfirmed),
  num_unconfirmed_txs: route({}, transactions.countUnconfirmed),
  tx: route({ ...hash, prove: flag }, transactions.transaction, final),
  tx_search: route({ query: text, prove: flag, ...search }, (environment, values) =>
    environment.searches.run((pause) => searchTransactions(environment, values, pause)),
  ),
  block_search: route({ query: text, ...search }, (environment, values) =>
    environment.searches.run((pause) => searchBlocks(environment, values, pause)),
  ),

  subscribe: socketRoute({ query: text }, (all, caller, { query = "" }) => all.add(caller.client, query, caller)),
  unsubscribe: socketRoute({ query: text }, (all, { client }, { query = "" }) => all.remove(client, query)),
  unsubscribe_all: socketRoute({}, (all, { client }) => all.removeAll(client)),
};
