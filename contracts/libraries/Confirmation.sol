// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {ILightClient} from "../interfaces/ILightClient.sol";
import {Checkpoint} from "../types/Checkpoint.sol";
import {
    AbsenceProof,
    BlockProof,
    ConfirmedTransaction,
    FinalBlock,
    IndexProof,
    NamespaceProof,
    TransactionProof
} from "../types/Confirmation.sol";
import {HandoverIndexLib} from "../types/HandoverIndex.sol";
import {Header} from "../types/Header.sol";
import {NamespaceEntry} from "../types/NamespaceEntry.sol";
import {Merkle} from "./Merkle.sol";

/// @title Confirmation
/// @notice Verifies confirmations inside your own contract. Each function reverts unless its claim is proven.
/// `checkConfirmed` proves everything about a transaction. The others are its building blocks, of which only
/// `checkBlock` and `checkFinal` prove that a block is final.
///
/// Sizes come from committed values: a checkpoint's height for its history, the header's `namespaces` for the number of
/// entries, an entry's `txCount` for its transactions.
library Confirmation {
    /// @notice The light client rejects this certificate. Its committee may not have taken over yet, or may have been
    /// replaced.
    error ConfirmationNotFinal(uint64 height);
    error ConfirmationWrongNamespace(uint64 given, uint64 expected);
    /// @notice The light client does not store this checkpoint at this position.
    error ConfirmationUnknownCheckpoint(bytes32 given, uint256 position, bytes32 stored);
    /// @notice The checkpoint's history does not contain the block at the header's height.
    error ConfirmationNotInHistory(bytes32 blockHash, bytes32 checkpoint);
    /// @notice The header does not commit to this entry.
    error ConfirmationNotInBlock(uint64 namespace, bytes32 given, bytes32 committed);
    /// @notice The neighbouring entry is on the wrong side of the namespace that is claimed to be absent.
    error ConfirmationNotAbsent(uint64 namespace, uint64 neighbour);
    error ConfirmationAbsenceOutOfBounds(uint64 next, uint64 size);
    /// @notice The entry does not commit to this transaction, or to these transactions.
    error ConfirmationNotInNamespace(uint64 namespace, bytes32 given, bytes32 committed);
    error ConfirmationTransactionCountWrong(uint256 given, uint64 committed);

    /// @dev The number of bytes before the data in a leased envelope: kind, lease, expiry and signature.
    uint256 private constant LEASED_OVERHEAD = 81;

    /// @notice Checks that a final block contains the transaction in this namespace. The same data can appear in
    /// several blocks.
    /// @return data The submitted data, without its envelope.
    function checkConfirmed(
        ILightClient lightClient,
        uint64 namespace,
        ConfirmedTransaction calldata proof
    ) internal view returns (bytes calldata data) {
        NamespaceEntry calldata entry = proof.namespace.entry;
        if (entry.namespace != namespace) revert ConfirmationWrongNamespace(entry.namespace, namespace);
        checkNamespace(checkFinal(lightClient, proof.finalBlock), proof.namespace);
        checkTransaction(entry, proof.transaction);

        bytes calldata envelope = proof.transaction.envelope;
        return envelope[envelope[0] == 0x00 ? 1 : LEASED_OVERHEAD:];
    }

    /// @notice Checks that the block is final.
    /// @return header Its header.
    function checkFinal(
        ILightClient lightClient,
        FinalBlock calldata given
    ) internal view returns (Header calldata header) {
        header = given.proof.header;
        if (given.certificate.viewNumber == 0) {
            checkBlock(lightClient, given.proof);
            return header;
        }
        Header calldata head = given.head;
        if (!lightClient.isFinal(head, given.certificate)) revert ConfirmationNotFinal(head.height);
        checkHistory(header, Checkpoint(head.hash(), head.history, head.height), given.proof.history);
    }

    /// @notice Checks that the block is a checkpoint of the light client or in the history of one.
    /// @return blockHash Its block hash.
    function checkBlock(ILightClient lightClient, BlockProof calldata proof) internal view returns (bytes32 blockHash) {
        bytes32 checkpoint = proof.checkpoint.hash();
        bytes32 stored = lightClient.checkpointAt(proof.position);
        if (checkpoint != stored) revert ConfirmationUnknownCheckpoint(checkpoint, proof.position, stored);

        return checkHistory(proof.header, proof.checkpoint, proof.history);
    }

    /// @notice Checks that the block is `head` or one of its ancestors. Does not check that `head` is final.
    function checkHistory(
        Header calldata header,
        Checkpoint memory head,
        bytes32[] calldata history
    ) internal pure returns (bytes32 blockHash) {
        blockHash = header.hash();
        if (blockHash == head.blockHash) return blockHash;
        bytes32 root = Merkle.rootOf(Merkle.leaf(abi.encodePacked(blockHash)), header.height, head.height, history);
        if (root != head.history) revert ConfirmationNotInHistory(blockHash, head.blockHash);
    }

    /// @notice Checks that the block contains this entry. Namespace ids strictly increase, so the entry is unique.
    function checkNamespace(Header calldata header, NamespaceProof calldata proof) internal pure {
        _checkEntry(header, proof.entry, proof.index, proof.size, proof.proof);
    }

    /// @notice Checks that the block contains no entry for the namespace.
    function checkAbsence(Header calldata header, AbsenceProof calldata proof) internal pure {
        if (proof.next > proof.size) revert ConfirmationAbsenceOutOfBounds(proof.next, proof.size);
        if (proof.size == 0) {
            bytes32 empty = Merkle.sized(0, Merkle.EMPTY_ROOT);
            if (empty != header.namespaces) {
                revert ConfirmationNotInBlock(proof.namespace, empty, header.namespaces);
            }
        }
        if (proof.next > 0) {
            if (proof.before.namespace >= proof.namespace) {
                revert ConfirmationNotAbsent(proof.namespace, proof.before.namespace);
            }
            _checkEntry(header, proof.before, proof.next - 1, proof.size, proof.beforeProof);
        }
        if (proof.next < proof.size) {
            if (proof.after_.namespace <= proof.namespace) {
                revert ConfirmationNotAbsent(proof.namespace, proof.after_.namespace);
            }
            _checkEntry(header, proof.after_, proof.next, proof.size, proof.afterProof);
        }
    }

    /// @notice Checks that the entry commits to this envelope at this index.
    function checkTransaction(NamespaceEntry calldata entry, TransactionProof calldata proof) internal pure {
        bytes32 root = Merkle.rootOf(Merkle.leaf(proof.envelope), proof.index, entry.txCount, proof.proof);
        if (root != entry.txRoot) revert ConfirmationNotInNamespace(entry.namespace, root, entry.txRoot);
    }

    /// @notice Checks that these are all of the entry's transactions, in order.
    function checkAllTransactions(NamespaceEntry calldata entry, bytes[] calldata transactions) internal pure {
        if (transactions.length != entry.txCount) {
            revert ConfirmationTransactionCountWrong(transactions.length, entry.txCount);
        }
        bytes32[] memory leaves = new bytes32[](transactions.length);
        for (uint256 i = 0; i < transactions.length; ++i) leaves[i] = Merkle.leaf(transactions[i]);
        bytes32 root = Merkle.rootOfAll(leaves);
        if (root != entry.txRoot) revert ConfirmationNotInNamespace(entry.namespace, root, entry.txRoot);
    }

    /// @notice Checks that the block is a handover whose index of namespace 0 contains this leaf.
    function checkIndex(Header calldata header, IndexProof calldata proof) internal pure {
        bytes32 root = Merkle.rootOf(proof.leaf.leaf(), proof.index, proof.size, proof.proof);
        bytes32 txRoot = Merkle.leaf(HandoverIndexLib.envelope(proof.size, root));
        bytes32 leaf = Merkle.leaf(abi.encode(HandoverIndexLib.NAMESPACE, 1, txRoot));
        uint64 size = proof.entries;
        if (size == 0) revert ConfirmationNotInBlock(HandoverIndexLib.NAMESPACE, leaf, header.namespaces);
        _checkLeaf(header, HandoverIndexLib.NAMESPACE, leaf, size - 1, size, proof.entryProof);
    }

    function _checkEntry(
        Header calldata header,
        NamespaceEntry calldata entry,
        uint64 index,
        uint64 size,
        bytes32[] calldata proof
    ) private pure {
        _checkLeaf(header, entry.namespace, entry.leaf(), index, size, proof);
    }

    function _checkLeaf(
        Header calldata header,
        uint64 namespace,
        bytes32 leaf,
        uint64 index,
        uint64 size,
        bytes32[] calldata proof
    ) private pure {
        bytes32 given = Merkle.sized(size, Merkle.rootOf(leaf, index, size, proof));
        if (given != header.namespaces) revert ConfirmationNotInBlock(namespace, given, header.namespaces);
    }
}
