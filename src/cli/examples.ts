import type { Command } from "commander";

const KEYS = "--key-dir keys --key-password-file password --cluster-file cluster.yaml";
const NETWORK = "--parameters parameters.json5 --cluster cluster.yaml --address-book addresses.json";
const REMOTE = `${NETWORK} --remote-url https://base.example --remote-book base.json`;
const ACCOUNT = "0x90F79bf6EB2c4f870365E785982E1f101E93b906";
const BLOCK = `0x${"5e".repeat(32)}`;

/** An example for each command. */
export const EXAMPLES: Readonly<Record<string, string>> = {
  dev: "--blocks 20 --json",
  "relayer run": "--config relayer.yaml",
  "relayer config check": "--config relayer.yaml",
  "relayer config print": "--config relayer.yaml",
  "relayer status": "--config relayer.yaml",
  "relayer retry": "--config relayer.yaml",
  "relayer advance": "--chain 8453 --config relayer.yaml",
  "relayer drain": "--config relayer.yaml",
  "deploy run": `${NETWORK} --l1-url http://127.0.0.1:8545 --account-key-file account.key`,
  "deploy mint": `${NETWORK} --l1-url http://127.0.0.1:8545 --recipient ${ACCOUNT} --amount 1000`,
  "deploy check": `${NETWORK} --l1-url http://127.0.0.1:8545`,
  "deploy leases": `${NETWORK} --l1-url http://127.0.0.1:8545 --number 1 --leases-book leases-1.json --account-key-file account.key`,
  "deploy check-leases": `${NETWORK} --l1-url http://127.0.0.1:8545 --leases-book leases-1.json`,
  "deploy remote": `${REMOTE} --chain-id 8453 --account-key-file account.key`,
  "deploy check-remote": REMOTE,
  "deploy sources": `${NETWORK} --out sources`,
  version: "",
  submit: "--namespace 4242 --text hello",
  follow: "--namespace 4242",
  prove: `--namespace 4242 --hash ${BLOCK}`,
  keygen: KEYS,
  "register sign": `--key-dir keys --key-password-file password --operator ${ACCOUNT} --address /dns4/v.example/tcp/7000 --address-book addresses.json --out registration.json`,
  "register send": "--registration registration.json --commission 5%",
  "seat take": "--validator 3",
  "seat leave": "--validator 3",
  run: "--config node.yaml",
  "observer run": "--config node.yaml",
  "keys replace": `voting ${KEYS}`,
  "keys export": `${KEYS} --out keys.json`,
  "keys import": `${KEYS} --in keys.json`,
  "keys new-record": `${KEYS} --above-epoch 120`,
  "signer run": "--config signer.yaml",
  "signer allow-resume": `--key-dir keys --epoch 121 --block ${BLOCK} --committee 40`,
  "signer allow-upgrade": "rules.yaml --key-dir keys",
  "signer allow-retirement": "--key-dir keys --height 5000000 --committee 40",
  "retire status": "--signatures ferry.json northwind.json",
  "retire sign": "--data-dir /var/lib/crema-validator --height 5000000 --committee 40 --out ferry.json",
  "retire send": "--signatures ferry.json northwind.json copper.json",
  "upgrade status": "--data-dir /var/lib/crema-validator",
  "upgrade draft": "--notice-days 7",
  "upgrade sign": "rules.yaml --data-dir /var/lib/crema-validator",
  "resume sign": `--data-dir /var/lib/crema-validator --epoch 121 --block ${BLOCK} --committee 40`,
  "l1-snapshot create": "--address-book addresses.json --l1-url https://archive.example --out l1-snapshot",
  "l1-snapshot check": "--address-book addresses.json --l1-url http://127.0.0.1:8545 --in l1-snapshot",
  "validator list": "--sort yield",
  "validator show": "--validator 3",
  "validator set-commission": "--validator 3 --commission 2.5%",
  "validator announce": "--validator 3 --registration moved.json",
  "validator set-profile": '--validator 3 --name "Old Ferry" --website oldferry.example',
  "validator set-key": "--validator 3 --registration next.json",
  "validator answer": "--validator 3",
  "validator offer": `--validator 3 --to ${ACCOUNT}`,
  "validator accept": "--validator 3 --registration next.json",
  "validator exit": "--validator 3",
  "validator withdraw-bond": "--validator 3",
  "stake delegate": "--validator 3 --amount 1500.5",
  "stake undelegate": "--validator 3 --amount 250",
  "stake withdraw": "--ticket 12",
  "stake transfer-ticket": `--ticket 12 --recipient ${ACCOUNT}`,
  "stake reward": "--validator 3 --amount 10",
  "stake show": `--owner ${ACCOUNT}`,
  rotate: "",
  settle: "--validator 3",
  seats: "",
  "lease quote": "--network network.json --rate 10kB/s --days 7",
  "lease buy": "--network network.json --namespace 4242 --rate 10kB/s --days 7 --out lease.json",
  "lease renew": "--network network.json --lease lease.json",
  "lease refund": "--network network.json --lease lease.json",
  "lease list": "--network network.json --namespace 4242",
  "op-sidecar run": "--config sidecar.yaml",
  "op-sidecar status": "",
  "op-sidecar keygen": "--out checker.key",
  "op-sidecar settings":
    "--network network.json --owner-key owner.key --op-node http://127.0.0.1:9545 --order committee",
  "op-sidecar restart": "--network network.json --owner-key owner.key --op-node http://127.0.0.1:9545",
  "op-sidecar leave":
    "--network network.json --owner-key owner.key --op-node http://127.0.0.1:9545 --sidecar http://127.0.0.1:7300",
  "op-sidecar return": "--network network.json --owner-key owner.key --op-node http://127.0.0.1:9545",
  "op-order run": "--config order.yaml",
  "op-tags run": "--config tags.yaml",
  "op-signer run": "--config signer.yaml",
  "op-signer status": "",
  "op-signer keygen": "--record-dir record --chain-id 901 --out bond.key",
  "op-signer record": "--record-dir record --chain-id 901 --bond-key-file bond.key --above 1200000",
  "market-maker run": "--config market-maker.yaml",
  status: "--api-url http://127.0.0.1:8080",
  health: "--data-dir /var/lib/crema-validator",
  members: "--data-dir /var/lib/crema-validator",
  genesis: "--cluster-file cluster.yaml --address-book addresses.json",
  config: "--config node.yaml",
};

/** Adds the examples to the commands' help texts. */
export function addExamples(command: Command, path: readonly string[] = []): void {
  const name = path.join(" ");
  const example = EXAMPLES[name];
  if (example !== undefined) command.addHelpText("after", `\nExample:\n  crema ${name} ${example}`.trimEnd());
  for (const each of command.commands) addExamples(each, [...path, each.name()]);
}
