/**
 * Leases bandwidth for a namespace. See "Lease bandwidth" in docs/integration.md.
 *
 *   node scripts/lease.ts <network.json of `npm start`>
 */
import { JsonRpcProvider } from "ethers";

import { leaseWithKey, NamespaceId, submitterOf } from "crema";
import { developmentTokenAt, leasesAt } from "crema/contracts";
import { clientFromNetworkFile, readNetworkFile } from "crema/node";

const [path = "network.json"] = process.argv.slice(2);
const network = readNetworkFile(path);
const provider = new JsonRpcProvider(network.l1Url);
const account = await provider.getSigner();
const namespace = NamespaceId(4242n);

const leases = leasesAt(network.leases, account);
const token = developmentTokenAt(network.token, account);
const seed = crypto.getRandomValues(new Uint8Array(32)); // the submitter's key: whoever has it can use the lease

// Days are UTC days since 1970. A lease begins tomorrow at the earliest, and ends within 30 days.
const tomorrow = BigInt(Math.floor(Date.now() / 86_400_000)) + 1n;
const days = [tomorrow, tomorrow + 6n] as const; // the first and the last day
const bytesPerSecond = 10_000n;
const cost = await leases.quote(bytesPerSecond, ...days);
// Minting works only on a test network. Elsewhere, the account must already hold the tokens.
await (await token.mint(account.address, cost)).wait();
await (await token.approve(network.leases, cost)).wait();
const taken = await leases.lease(namespace, submitterOf(seed), bytesPerSecond, ...days, cost);
const id = (await taken.wait())?.logs
  .map((log) => leases.interface.parseLog(log))
  .find((event) => event?.name === "Leased")?.args[0] as bigint;
console.log(`leased         lease ${String(id)} for ${String(cost)} of the token's smallest unit`);

const client = await clientFromNetworkFile(path, {
  leases: [leaseWithKey(id, namespace, seed)],
});
// The lease begins tomorrow, so this submission still uses the free lane.
const { confirmation } = await client.submit(namespace, new TextEncoder().encode(`hello at ${String(Date.now())}`));
console.log(`final          at height ${String(confirmation.header.height)}`);
provider.destroy();
