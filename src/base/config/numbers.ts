/** A decimal number is `digits` times ten to the power of `exponent`. */
interface Decimal {
  readonly digits: string;
  readonly exponent: number;
}

/**
 * Says why a number in a file may not be what its author meant, or returns undefined if it is clear. `written` is the
 * text in the file, and `read` is the value in use, in decimal.
 */
export function doubtAboutNumber(written: string, read: string): string | undefined {
  const start = `is written as ${written === "" ? "nothing" : written} and read as ${read}`;
  if (/^0x[0-9a-f]{1,64}$/i.test(written) && String(BigInt(written)) === read) return undefined;
  if (/^[+-]?0\d/.test(written)) return `${start}, but a leading zero can mean octal: remove it`;
  if (/^[+-]?[1-9]\d{0,2}\.\d{3}$/.test(written)) {
    const plain = written.endsWith("0") ? read : `${written}0`;
    return `${start}, but the point may separate thousands: write ${written.replace(".", "")} or ${plain}`;
  }
  const [given, used] = [decimalOf(written), decimalOf(read)];
  if (given === undefined) return `${start}: write it in plain digits`;
  if (given.digits !== used?.digits || given.exponent !== used.exponent) return `${start}, which rounds it`;
  if (/\.\d+e\+/i.test(written)) return `${start}, but spreadsheets round numbers to this form: write all digits`;
  return undefined;
}

/** Equal numbers give equal results, however they are written. */
function decimalOf(text: string): Decimal | undefined {
  const [, whole = "", fraction = "", power = "0"] = /^[+-]?(\d*)(?:\.(\d*))?(?:e([+-]?\d+))?$/i.exec(text) ?? [];
  if (whole + fraction === "") return undefined;
  const all = (whole + fraction).replace(/^0+/, "");
  let length = all.length;
  while (all[length - 1] === "0") length--;
  const exponent = length === 0 ? 0 : Number(power) - fraction.length + all.length - length;
  return { digits: all.slice(0, length), exponent };
}
