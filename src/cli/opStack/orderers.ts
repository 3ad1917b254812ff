/** Who may order the transactions of a chain's users. */
export const ORDERERS = ["committee", "sequencer"] as const;
