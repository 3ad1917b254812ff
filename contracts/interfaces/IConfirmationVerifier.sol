// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {ILightClient} from "./ILightClient.sol";
import {AbsenceProof, BlockProof, NamespaceProof, TransactionProof} from "../types/Confirmation.sol";

/// @title IConfirmationVerifier
/// @notice Verifies on L1 what Crema confirmed. Every function is a view that returns if the claim is
/// proven, and otherwise reverts with the reason.
///
/// A rollup contract can avoid the external call by using `libraries/Confirmation.sol` directly.
///
/// A proof shows that the block is finalized, not that the rollup's transactions are valid, because Crema only
/// orders bytes. The caller decides whether to accept proofs while the light client is not live.
interface IConfirmationVerifier {
    /// @notice The light client that proofs are checked against.
    function LIGHT_CLIENT() external view returns (ILightClient);

    /// @notice Proves that a header is finalized.
    /// @return blockHash Its block hash.
    function verifyBlock(BlockProof calldata blockProof) external view returns (bytes32 blockHash);

    /// @notice Proves that a finalized block contains exactly this entry for its namespace.
    function verifyNamespace(BlockProof calldata blockProof, NamespaceProof calldata namespaceProof) external view;

    /// @notice Proves that a finalized block contains no transactions in a namespace.
    function verifyAbsence(BlockProof calldata blockProof, AbsenceProof calldata absenceProof) external view;

    /// @notice Proves that a finalized block contains this envelope at the given index of a namespace.
    function verifyTransaction(
        BlockProof calldata blockProof,
        NamespaceProof calldata namespaceProof,
        TransactionProof calldata transactionProof
    ) external view;

    /// @notice Proves that these are all the transactions of a namespace in a finalized block, in order.
    /// @param transactions Envelope bytes.
    function verifyAllTransactions(
        BlockProof calldata blockProof,
        NamespaceProof calldata namespaceProof,
        bytes[] calldata transactions
    ) external view;
}
