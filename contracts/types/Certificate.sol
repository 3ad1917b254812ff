// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

/// @notice A quorum's aggregate signature over one message, in the format that the contracts accept.
/// @param viewNumber View in which the message was signed. Ignored for a resume or a retirement, which have no view.
/// @param absent Bitmap of the members that did not sign: bit i is byte i / 8, mask 1 << (i mod 8), where i is the
/// committee index. Exactly ceil(n / 8) bytes, with no bit set at or beyond n.
/// @param signature Sum of the signers' signatures: a point of G2 as EIP-2537 encodes it.
struct Certificate {
    uint64 viewNumber;
    bytes absent;
    bytes32[8] signature;
}
