const IPV6_GROUPS = 8;

/**
 * The key for per-address limits: an IPv4 address, or the /64 prefix of an IPv6 address, because one customer usually
 * controls a whole /64.
 */
export function addressGroup(host: string): string {
  const plain = host.replace(/^::ffff:(?=\d+\.)/i, "");
  if (!plain.includes(":")) return plain;
  const [head = "", tail] = (plain.split("%")[0] ?? "").toLowerCase().split("::");
  const front = head === "" ? [] : head.split(":");
  const back = tail === undefined || tail === "" ? [] : tail.split(":");
  const zeros = tail === undefined ? 0 : Math.max(0, IPV6_GROUPS - front.length - back.length);
  const groups = [...front, ...Array.from({ length: zeros }, () => "0"), ...back];
  return `${groups.slice(0, IPV6_GROUPS / 2).join(":")}::/64`;
}
