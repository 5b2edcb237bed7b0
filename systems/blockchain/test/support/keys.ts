/** Extended keys on regtest. */
import { HDKey } from "@scure/bip32";
import { regtest } from "../../src/consensus/params.ts";

/** A pair from Bitcoin Core's functional tests. */
export const TPRV =
  "tprv8ZgxMBicQKsPd7Uf69XL1XwhmjHopUGep8GuEiJDZmbQz6o58LninorQAfcKZWARbtRtfnLcJ5MQ2AtHcQJCCRUcMRvmDUjyEmNUWwx8UbK";
export const TPUB =
  "tpubD6NzVbkrYhZ4WaWSyoBvQwbpLkojyoTZPRsgXELWz3Popb3qkjcJyJUGLnL4qHHoQvao8ESaAstxYSnhyswJ76uZPStJRJCTKvosUCJZL5B";

const versions = { public: regtest.base58.extPublic, private: regtest.base58.extPrivate };
export const master = (seed: number): HDKey => HDKey.fromMasterSeed(Buffer.alloc(32, seed), versions);
export const xprv = (seed: number): string => master(seed).privateExtendedKey;
