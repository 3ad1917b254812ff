import { describe, expect, it } from "vitest";

import { faultOf, type RpcFault } from "../../../src/l1/rpc/rpcErrors.ts";

/** The messages are quoted from node source code, provider documentation and user reports. */
type Row = readonly [source: string, fault: RpcFault, code: number, message: string];

describe("TX-5: classifying a node's response to a signed transaction", () => {
  it.each<Row>([
    ["geth", "known", -32000, "already known"],
    ["reth", "known", -32003, "already imported"],
    ["anvil", "known", -32003, "transaction already imported"],
    ["Besu", "known", -32000, "Known transaction"],
    ["Nethermind until 2025", "known", -32010, "AlreadyKnown"],
    ["Erigon", "known", -32000, "existing txn with same hash"],

    ["geth", "nonce-used", -32000, "nonce too low: next nonce 5, tx nonce 4"],
    ["Besu", "nonce-used", -32001, "Nonce too low"],
    ["Nethermind until 2025", "nonce-used", -32010, "OldNonce"],

    ["geth", "fee-too-low", -32000, "transaction underpriced: gas tip cap 0, minimum needed 1"],
    ["geth", "fee-too-low", -32000, "replacement transaction underpriced: new tx gas fee cap 1 <= 2 queued"],
    ["geth", "fee-too-low", -32000, "transaction gas price below minimum: gas tip cap 0, minimum needed 1"],
    [
      "geth",
      "fee-too-low",
      -32000,
      "max fee per gas less than block base fee: address 0x1, maxFeePerGas: 1, baseFee: 7",
    ],
    ["reth", "fee-too-low", -32003, "insufficient gas price to replace existing transaction"],
    ["reth", "fee-too-low", -32003, "transaction feeCap 5 below chain minimum"],
    ["reth", "fee-too-low", -32003, "transaction priority fee below minimum required priority fee 7"],
    ["Besu", "fee-too-low", -32009, "Gas price below configured minimum gas price"],
    ["Besu", "fee-too-low", -32009, "Gas price below current base fee"],
    ["Nethermind until 2025", "fee-too-low", -32010, "FeeTooLow, MaxFeePerGas too low"],
    ["Nethermind until 2025", "fee-too-low", -32010, "ReplacementNotAllowed"],
    ["Nethermind with Gnosis", "fee-too-low", -32010, "FeeTooLow, EffectivePriorityFeePerGas too low 0 < 1"],
    ["OpenEthereum", "fee-too-low", -32010, "Transaction gas price supplied is too low. There is another transaction"],
    ["any", "fee-too-low", -32000, "max fee per gas too low"],
    ["Erigon", "fee-too-low", -32000, "fee too low"],
    ["Erigon", "fee-too-low", -32000, "could not replace existing tx"],
    ["Erigon", "fee-too-low", -32000, "fee cap less than block base fee"],

    ["geth, reth", "pool-full", -32003, "txpool is full"],
    ["reth", "pool-full", -32003, "transaction discarded outright due to pool size constraints"],
    ["Nethermind until 2025", "pool-full", -32010, "FeeTooLowToCompete"],
    ["Erigon", "pool-full", -32000, "baseFee sub-pool is full"],

    ["geth, Erigon", "fee-too-high", -32000, "tx fee (1.84 ether) exceeds the configured cap (1.00 ether)"],
    ["reth", "fee-too-high", -32003, "tx fee (2 wei) exceeds the configured cap (1 wei)"],
    ["Besu", "fee-too-high", -32000, "Transaction fee cap exceeded"],

    ["geth", "unfunded", -32000, "insufficient funds for gas * price + value: balance 0, tx cost 1"],
    ["reth", "unfunded", -32003, "transaction overdraws from account, balance: 0, cost: 1"],
    ["Besu", "unfunded", -32004, "Upfront cost exceeds account balance"],
    ["Nethermind until 2025", "unfunded", -32010, "InsufficientFunds, Account balance: 0"],

    ["geth", "invalid", -32000, "intrinsic gas too low: gas 21000, minimum needed 21064"],
    ["geth", "invalid", -32000, "insufficient gas for floor data gas cost: gas 21000, minimum needed 31000"],
    ["geth", "invalid", -32000, "exceeds block gas limit"],
    ["geth", "invalid", -32000, "transaction gas limit too high (cap: 16777216, tx: 30000000)"],
    ["geth", "invalid", -32000, "max priority fee per gas higher than max fee per gas"],
    ["geth", "invalid", -32000, "invalid chain id for signer: have 2 want 1"],
    ["geth", "invalid", -32000, "invalid transaction v, r, s values"],
    ["geth", "invalid", -32000, "transaction type not supported"],
    ["geth", "invalid", -32000, "rlp: expected input list for types.DynamicFeeTx"],
    ["reth, anvil", "invalid", -32602, "failed to decode signed transaction"],
    ["Besu", "invalid", -32000, "Wrong chainId"],
    ["Besu", "invalid", -32000, "Max priority fee per gas exceeds max fee per gas"],
    ["Nethermind", "invalid", -32000, "gas limit reached"],
    ["Nethermind until 2025", "invalid", -32010, "GasLimitExceeded, Gas limit: 30000000"],
    ["reth", "invalid", -32003, "input data too large"],

    // This node is lagging, and others will accept the transaction.
    ["geth", "lacks", -32000, "nonce too high: tx nonce 9, gapped nonce 5"],
    ["Besu", "lacks", -32000, "An invalid transaction with a lower nonce exists"],
    ["Besu", "lacks", -32000, "Transaction nonce is too distant from current sender nonce"],
    [
      "Besu",
      "lacks",
      -32002,
      "Transaction pool not enabled. (Either txpool explicitly disabled, or node not yet in sync).",
    ],
    ["Infura", "endpoint", -32600, "invalid project id"],
    ["any", "unknown", -32603, "Internal error"],
  ])("%s: %s: %i %s", (_source, fault, code, message) => {
    expect(faultOf({ code, message }, "eth_sendRawTransaction")).toBe(fault);
  });
});

describe("ETH-4: classifying request errors", () => {
  it.each<Row>([
    ["geth", "request", 3, "execution reverted"],
    ["anvil, Hardhat", "request", -32603, "VM Exception while processing transaction: reverted with custom error"],
    ["reth", "request", -32003, "out of gas: gas required exceeds: 21000"],
    ["geth", "request", -32602, "invalid argument 0: json: cannot unmarshal hex string without 0x prefix"],

    ["geth", "lacks", -32000, "header not found"],
    ["geth", "lacks", -32000, "finalized block not found"],
    ["reth", "lacks", -32603, "finalized block does not exist"],
    ["geth", "lacks", -32000, "transaction indexing is in progress"],
    ["geth", "lacks", -32000, "missing trie node 6d5a (path ) state 0x6d5a is not available"],
    ["geth", "lacks", -32000, "historical state 0xab is not available"],
    ["geth, reth", "lacks", 4444, "pruned history unavailable"],
    ["reth", "lacks", -32603, "state at block #5 is pruned"],
    ["Nethermind", "lacks", -32002, "No state available for block 49401469 (0x9429)"],
    ["Nethermind until 2025", "lacks", -32001, "22414680 could not be found"],
    ["Nethermind", "lacks", -32603, "Incorrect head block"],
    ["Besu", "lacks", -32000, "World state unavailable"],
    ["Besu", "lacks", -32008, "Initial sync is still in progress"],
    ["Besu", "lacks", -32604, "Method not enabled"],
    ["Alchemy", "lacks", 3, "Unknown block"],
    ["Infura", "lacks", -32000, "project ID does not have access to archive state"],
    ["PublicNode", "lacks", -32701, "Archive requests require a personal token. Get one at: <url>"],
    ["any", "lacks", -32601, "the method eth_foo does not exist/is not available"],

    ["Alchemy", "rate", 429, "Your app has exceeded its compute units per second capacity."],
    ["Alchemy", "rate", 429, "Monthly capacity limit exceeded."],
    ["Infura", "rate", -32005, "daily request count exceeded, request rate limited"],
    ["Infura", "rate", -32005, "project ID request rate exceeded"],
    ["QuickNode", "rate", -32007, "25/second request limit reached - reduce calls per second or upgrade your account"],
    ["Chainstack", "rate", -32005, "You've exceeded the RPS limit available on the current plan."],
    ["Cloudflare", "rate", -32005, "Too Many Requests"],

    ["dRPC", "slow", 30, "Request timeout on the free tier, please upgrade your tier to the paid one"],
    ["geth", "slow", -32000, "execution aborted (timeout = 5s)"],

    ["Alchemy", "endpoint", -32600, "App is inactive. Please create a new app or contact support"],
    ["Alchemy", "endpoint", -32600, "Must be authenticated!"],
    ["dRPC", "endpoint", 4, "token is invalid"],

    ["any", "unknown", -32603, "Internal error"],
    ["any", "unknown", -32000, "the words of a node that nobody has seen yet"],
  ])("%s: %s: %i %s", (_source, fault, code, message) => {
    expect(faultOf({ code, message }, "eth_call")).toBe(fault);
  });

  it("Nethermind: only the data says what was missing", () => {
    const data = "Nethermind.Trie.MissingTrieNodeException: Node A is missing from the DB";
    expect(faultOf({ code: -32603, message: "Internal error", data }, "eth_call")).toBe("lacks");
  });
});

describe("ETH-18: a refused range of logs", () => {
  it.each<Row>([
    ["geth", "range", -32602, "exceed maximum block range 1000"],
    ["reth", "range", -32602, "query exceeds max block range 100000"],
    ["reth", "range", -32602, "query exceeds max results 20000, retry with the range 0-5"],
    ["Nethermind", "range", -32005, "Too many logs requested. Max logs per response is 20000."],
    ["Besu", "range", -32005, "Requested range exceeds maximum RPC range limit"],
    ["Erigon", "range", -32602, "query block range exceeds server limit, narrow your filter: 5000"],
    [
      "Alchemy",
      "range",
      -32600,
      "Under the Free tier plan, you can make eth_getLogs requests with up to a 10 block range.",
    ],
    [
      "Alchemy",
      "range",
      -32602,
      "Log response size exceeded. You can make eth_getLogs requests with up to a 2K block range",
    ],
    ["Infura", "range", -32005, "query returned more than 10000 results. Try with this block range [0x1, 0x2]."],
    ["Infura", "range", -32602, "range 5000 exceeds limit of 1000"],
    ["QuickNode", "range", -32614, "eth_getLogs is limited to a 10,000 range"],
    ["Ankr", "range", -32062, "Block range is too large"],
    ["Chainstack", "range", -32602, "Block range limit exceeded."],
    [
      "Cloudflare",
      "range",
      -32047,
      "Invalid eth_getLogs request. 'fromBlock'-'toBlock' range too large. Max range: 800",
    ],
    ["dRPC", "range", 35, "ranges over 10000 blocks are not supported on free plan"],
    ["PublicNode", "range", -32000, "exceed maximum block range: 50000"],
    ["Coinbase", "range", -32005, "please limit the query to at most 1000 blocks"],
    // The range is not the problem: the node lacks these blocks.
    ["geth", "lacks", -32602, "block range extends beyond current head block"],
    ["reth", "lacks", -32602, "block range extends beyond current head block: requested 9, head 5"],
    ["PublicNode", "lacks", -32701, "Archive requests require a personal token. Get one at: <url>"],
    ["QuickNode", "rate", -32007, "25/second request limit reached - reduce calls per second or upgrade your account"],
    // An unrecognized message may still be about the range.
    ["any", "unknown", -32602, "not like this"],
  ])("%s: %s: %i %s", (_source, fault, code, message) => {
    expect(faultOf({ code, message }, "eth_getLogs")).toBe(fault);
  });
});
