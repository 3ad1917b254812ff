// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {IL1LightClient} from "./interfaces/IL1LightClient.sol";
import {ClientState, ILightClient} from "./interfaces/ILightClient.sol";
import {IOutages} from "./interfaces/IOutages.sol";
import {Checkpoint} from "./types/Checkpoint.sol";
import {Header} from "./types/Header.sol";

/// @title Outages
/// @notice See `IOutages`.
contract Outages is IOutages {
    uint256 private constant AGE = 1 days;
    /// @dev Without a limit on the anchor's age, a third of the weight could censor L1 entries for years by letting
    /// through only one block a day, anchored to an old L1 block. The extra hour covers the age of a finalized anchor.
    uint256 private constant ANCHOR_AGE = AGE + 1 hours;
    /// @dev The anchor must also be this many blocks old, because its age in time is an estimate.
    uint256 private constant BLOCKS = 7200;

    ILightClient public immutable LIGHT_CLIENT;

    /// @inheritdoc IOutages
    mapping(bytes32 blockHash => uint256) public l1NumberAfter;
    Checkpoint[] private _recorded;

    constructor(ILightClient lightClient) {
        LIGHT_CLIENT = lightClient;
    }

    /// @inheritdoc IOutages
    function record(Checkpoint calldata latest, Header calldata header) external {
        bytes32 given = latest.hash();
        if (given != LIGHT_CLIENT.lastHash()) revert OutagesWrongCheckpoint(given, LIGHT_CLIENT.lastHash());
        bytes32 blockHash = header.hash();
        if (blockHash != latest.blockHash) revert OutagesWrongHeader(blockHash, latest.blockHash);
        uint256 freshAt = LIGHT_CLIENT.freshAt();
        // Genesis has no L1 anchor.
        bool isViewOld = latest.height != 0 && _isOld(header.l1Number);
        if (block.timestamp < freshAt + AGE && !isViewOld) revert OutagesNone(freshAt, header.l1Number);

        if (l1NumberAfter[blockHash] == 0) _recorded.push(latest);
        l1NumberAfter[blockHash] = block.number;
        emit OutageRecorded(blockHash, latest.height, block.number);
    }

    /// @dev A contract cannot read an old block's time. The installed committee has a known block and time, which give
    /// L1's recent block time.
    function _isOld(uint256 l1Number) private view returns (bool) {
        if (block.number < l1Number + BLOCKS) return false;
        ClientState memory state = LIGHT_CLIENT.state();
        (uint48 createdBlock, ) = IL1LightClient(address(LIGHT_CLIENT)).STAKE_TABLE().committee(state.committee);
        uint256 elapsed = block.timestamp + LIGHT_CLIENT.TRUST_PERIOD() - state.trustedUntil;
        return ((block.number - l1Number) * elapsed) / Math.max(1, block.number - createdBlock) >= ANCHOR_AGE;
    }

    /// @inheritdoc IOutages
    function outageCount() external view returns (uint256) {
        return _recorded.length;
    }

    /// @inheritdoc IOutages
    function outageAt(uint256 index) external view returns (Checkpoint memory) {
        return _recorded[index];
    }
}
