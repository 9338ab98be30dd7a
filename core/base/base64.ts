/** Base64 encoding. It is written out because this package may not use platform APIs such as `Buffer` or `btoa`. */
const ALPHABET = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

export function base64(bytes: Uint8Array): string {
  let text = "";
  for (let i = 0; i < bytes.length; i += 3) {
    const rest = bytes.length - i;
    const word = (bytes[i]! << 16) | ((bytes[i + 1] ?? 0) << 8) | (bytes[i + 2] ?? 0);
    text += ALPHABET[word >>> 18]! + ALPHABET[(word >>> 12) & 63]!;
    text += rest > 1 ? ALPHABET[(word >>> 6) & 63]! : "=";
    text += rest > 2 ? ALPHABET[word & 63]! : "=";
  }
  return text;
}
