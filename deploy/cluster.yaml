# Settings shared by all nodes. This file never changes after deployment, but five sixths of the weight can replace the
# timeouts, the limits and the free lane (docs/spec/upgrades.md). Times in milliseconds, sizes in bytes.
name: mainnet # part of the genesis hash, so letter case counts
l1ChainId: 1 # Ethereum
genesisTimeMs: null # enter the time of the deployment: date +%s000
protocolVersion: 2 # pays validators for their work; remove this line if nodes of release 0.1.0 must take part

epochLength: 1000 # blocks; the committee can change only at the end of an epoch
deltaMs: 500 # maximum message delay while the network is healthy
emptyBlockDelayMs: 400 # how long a leader waits if it has no transactions
timeoutGrowthPercent: 150
timeoutMaxMs: 10000
skipTimeoutMs: 5000 # a leader that has been silent for this long is skipped
maxClockDriftMs: 2000
maxAnchorLag: 96 # L1 blocks; Ethereum finalizes 32 at a time
l1Finality: { mode: finalized }
voteWindow: 64

inlineTotalBytesMax: 786432 # a leader sends shards if whole copies for everyone would exceed this
shards: [] # one for each member
freeBytesPerSecond: 2500000 # for all traffic without a lease: a quarter of the leases' capacity
limits: # of one block
  transactionBytesMax: 2097152 # 2 MiB, including an envelope of 1 byte, or 81 with a lease
  transactionsMax: 10000
  namespacesMax: 1024 # one is reserved for the index of a handover
  payloadBytesMax: 4194304 # 4 MiB
