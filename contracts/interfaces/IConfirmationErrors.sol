// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

/// @title IConfirmationErrors
/// @notice Every error with which a proof can be refused. The compiler leaves the errors of other contracts out of your
/// ABI, so inherit this if you call `ConfirmationVerifier`. It adds no code, and lets viem, ethers and block explorers
/// name the error. `libraries/Confirmation.sol` documents the errors.
interface IConfirmationErrors {
    /// @notice The proof is stale: its checkpoint was replaced. Make a new one.
    error ConfirmationUnknownCheckpoint(bytes32 given, uint256 position, bytes32 stored);
    /// @notice The committee that signed the certificate is not the light client's. Prove against a checkpoint.
    error ConfirmationNotFinal(uint64 height);

    error ConfirmationWrongNamespace(uint64 given, uint64 expected);
    error ConfirmationNotInHistory(bytes32 blockHash, bytes32 checkpoint);
    error ConfirmationNotInBlock(uint64 namespace, bytes32 given, bytes32 committed);
    error ConfirmationNotAbsent(uint64 namespace, uint64 neighbour);
    error ConfirmationAbsenceOutOfBounds(uint64 next, uint64 size);
    error ConfirmationNotInNamespace(uint64 namespace, bytes32 given, bytes32 committed);
    error ConfirmationTransactionCountWrong(uint256 given, uint64 committed);
    error MerkleIndexOutOfBounds(uint256 index, uint256 size);
    error MerkleProofLengthWrong(uint256 length, uint256 index, uint256 size);
    error CertificateBitmapInvalid(bytes absent, uint256 size);
    error BlsPrecompileFailed(uint256 precompile);
}
